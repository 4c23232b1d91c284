import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, sampled } from "@caucus/base/testing";
import {
  type Endpoint,
  FAULTY_MACHINES,
  metric,
  RegistryCluster,
  setFaults,
} from "@caucus/cli/testing";
import { ConsulApi } from "../../consul/consul-api.ts";
import { withPrograms } from "../stage.ts";
import { MODES, startAsConsul } from "./consul-stage.ts";

for (const mode of MODES) {
  test(
    `consul lock runs one command at a time, and two with -n 2, ${mode}`,
    withPrograms(["consul"], async (stage) => {
      const { environment, get } = await startAsConsul(stage, mode, "read,write,delete=jobs/*");
      const running = () => readdirSync(stage.folder);
      for (const limit of [1, 2]) {
        // Each command runs until its file is removed, and fails if it finds too many others.
        const command = `cd ${stage.folder}; touch $$; [ $(ls | wc -l) -le ${limit} ] || exit 9; while [ -e $$ ]; do sleep 0.05; done`;
        const argv = ["lock", "-child-exit-code", "-n", `${limit}`, `jobs/${limit}`, command];
        const all = [1, 2, 3].map(() => stage.start("consul", argv, environment));
        await eventually("all contend", async () => (await get<[]>("session/list")).length >= 3);
        for (let left = 3; left > 0; left--) {
          await eventually("a turn", () => running().length === Math.min(limit, left));
          rmSync(join(stage.folder, running()[0] ?? ""));
        }
        for (const each of all) assert.equal((await each.ended).code, 0, each.printed());
      }
    }),
  );
}

for (const role of sampled(["leader", "follower"])) {
  test(
    `H155: when a ${role} is cut off, its holder stops before the next starts, and an agent's goes on`,
    withPrograms(["consul"], async (stage) => {
      const cluster = await RegistryCluster.start({ size: 3, ...FAULTY_MACHINES });
      stage.adopt(cluster);
      const { members } = cluster;
      const agent = await cluster.addAgent("edge");
      await new ConsulApi(agent).settled();
      const log = (job: string) => readFileSync(join(stage.folder, job), "utf8").trim().split("\n");
      const lock = (job: string, name: string, { apiAddress }: Endpoint) => {
        const note = (what: string) => `echo ${name} ${what} >> ${join(stage.folder, job)}`;
        const command = `trap '${note("stops")}; exit' TERM; ${note("starts")}; while sleep 0.1; do :; done; ${note("stops")}`;
        stage.start("consul", ["lock", job, command], { CONSUL_HTTP_ADDR: apiAddress });
      };
      lock("forwarded", "first", agent);
      const lost = await eventually("the agent's member has its query", async () => {
        const counts = await Promise.all(
          members.nodes.map((node) => metric(node, "caucus_watches_open")),
        );
        return members.nodes[counts.indexOf(1)] ?? false;
      });
      const other = members.node((lost.label % 3) + 1);
      await cluster.caucus("cluster", "transfer", `${(role === "leader" ? lost : other).label}`);
      lock("direct", "first", lost);
      await eventually("both run", () => log("direct").length + log("forwarded").length === 2);
      await setFaults(lost, { isCutOff: true });
      await members.leader(members.nodes.filter((node) => node !== lost));
      // Gossip still hears the member. Without it, the session would end this soon.
      const majority = new ConsulApi(other);
      const [{ Session }] = await majority.ok<[{ Session: string }]>("kv/direct/.lock");
      await eventually(
        "the member knows",
        async () => (await metric(lost, "caucus_registry_cut_off")) === 1,
      );
      await majority.ok(`PUT session/destroy/${Session}`);
      for (const job of ["direct", "forwarded"]) lock(job, "second", other);
      await eventually(
        "the next one starts",
        () => log("direct").includes("second starts"),
        90_000,
      );
      assert.deepEqual(log("direct"), ["first starts", "first stops", "second starts"]);
      assert.deepEqual(log("forwarded"), ["first starts"]);
    }),
  );
}
