import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { call, stop, withPrograms } from "../stage.ts";
import { initialize, startVault } from "../vault.ts";

test(
  "Vault keeps a secret through etcd's API, and its standby takes over",
  withPrograms(["vault"], async (stage) => {
    const { etcd } = await stage.startCaucus();
    const storage = { etcd: { address: `http://${etcd}`, ha_enabled: "true" } };
    const first = await startVault(stage, storage);
    const { asRoot, key } = await initialize(first.api);

    const second = await startVault(stage, storage);
    await call(`PUT ${second.api}/sys/unseal`, { key });
    await eventually("the second knows who is active", async () => {
      const leader = await call<{ leader_address: string }>(`GET ${second.api}/sys/leader`);
      assert.equal(`${leader.leader_address}/v1`, `http://${first.api}`);
    });
    await stop(first.running);
    const secret = await eventually("the second serves", () =>
      call<{ data: object }>(`GET ${second.api}/kept/colour`, undefined, asRoot),
    );
    assert.deepEqual(secret.data, { is: "blue" });
  }),
);
