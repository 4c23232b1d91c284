import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { call, START_MS_MAX, withPrograms } from "../stage.ts";
import { initialize, startVault } from "../vault.ts";
import { killLeader, startAsConsul } from "./consul-stage.ts";

test(
  "with a secret, Vault outlasts members through Consul's API, and its standby takes over",
  withPrograms(["vault"], async (stage) => {
    const rights = ["read,write,delete=vault/*", "register,discover=vault"];
    const { address, cluster, get, token } = await startAsConsul(stage, "with a secret", ...rights);
    const storage = { consul: { address, token, session_ttl: "10s" } };
    const [first, second] = await Promise.all([1, 2].map(() => startVault(stage, storage)));
    assert.ok(first !== undefined && second !== undefined);
    const { asRoot, key } = await initialize(first.api);
    await call(`PUT ${second.api}/sys/unseal`, { key });
    const holder = async () => (await get<{ Session: string }[]>("kv/vault/core/lock"))[0]?.Session;
    const session = await holder();
    await eventually("both are healthy services", async () => {
      return (await get<unknown[]>("health/service/vault?passing")).length === 2;
    });

    await killLeader(cluster);
    for (const member of cluster.members.nodes) {
      await member.kill("SIGTERM");
      await member.start();
      await cluster.members.ready();
    }
    await call(`PUT ${first.api}/kept/colour`, { is: "green" }, asRoot);
    assert.equal(await holder(), session);
    assert.doesNotMatch(first.running.printed(), /leadership lost|stepping down/);

    first.running.child.kill("SIGKILL");
    await eventually(
      "the second is active",
      () => call(`GET ${second.api}/sys/health`),
      START_MS_MAX,
    );
    const secret = await call<{ data: object }>(`GET ${second.api}/kept/colour`, undefined, asRoot);
    assert.deepEqual(secret.data, { is: "green" });
  }),
);
