import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { REPOSITORY } from "../../testing/programs.ts";
import { call, START_MS_MAX, stop, withPrograms } from "../stage.ts";
import { killLeader, MODES, startAsConsul } from "./consul-stage.ts";

for (const mode of MODES) {
  test(
    `Patroni keeps its primary when the leader of Caucus dies, and fails over, ${mode}`,
    withPrograms(["patroni", "pg_ctlcluster", "openssl"], async (stage) => {
      const rights = ["read,write,delete=service/*", "register,discover=example"];
      const { address, cluster, get, token } = await startAsConsul(stage, mode, ...rights);
      const store = { host: address, register_service: true, ...(token && { token }) };
      const environment = { STORE: `consul: ${JSON.stringify(store)}`, WORK_DIR: stage.folder };
      const startServer = async (name: string, role: string) => {
        const ports = (await freePorts(2)).map(String);
        const script = join(REPOSITORY, "examples/patroni/server.sh");
        const running = stage.start(script, [name, ...ports], environment);
        const is = (what: string) => call(`GET 127.0.0.1:${ports[1]}/${what}`);
        await eventually(`${name} is a ${role}`, () => is(role), START_MS_MAX);
        return { running, is };
      };
      const first = await startServer("pg1", "primary");
      const second = await startServer("pg2", "replica");
      await eventually("both are services", async () => {
        return (await get<unknown[]>("health/service/example")).length === 2;
      });

      const rounds = () => first.running.printed().split("the leader with the lock").length;
      await killLeader(cluster);
      const before = rounds();
      await eventually("two further rounds of pg1", () => rounds() >= before + 2);
      assert.doesNotMatch(first.running.printed(), /demot/i);

      await stop(first.running);
      await eventually("pg2 is the primary", () => second.is("primary"), START_MS_MAX);
    }),
  );
}
