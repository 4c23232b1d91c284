import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { call, START_MS_MAX, type Stage, stop, withPrograms } from "./stage.ts";

async function startVault(stage: Stage, etcd: string) {
  const [address, clusterAddress] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const config = {
    storage: { etcd: { address: `http://${etcd}`, ha_enabled: "true" } },
    listener: { tcp: { address, cluster_address: clusterAddress, tls_disable: true } },
    api_addr: `http://${address}`,
    cluster_addr: `https://${clusterAddress}`,
    disable_mlock: true,
  };
  const file = await stage.write(`${address}.json`, JSON.stringify(config));
  const running = stage.start("vault", ["server", "-config", file]);
  const api = `${address}/v1`;
  await eventually("Vault listens", () => call(`GET ${api}/sys/seal-status`), START_MS_MAX);
  return { api, running };
}

test(
  "Vault keeps a secret through etcd's API, and its standby takes over",
  withPrograms(["vault"], async (stage) => {
    const { etcd } = await stage.startCaucus();
    const first = await startVault(stage, etcd);
    const { keys, root_token: token } = await call<{ keys: string[]; root_token: string }>(
      `PUT ${first.api}/sys/init`,
      { secret_shares: 1, secret_threshold: 1 },
    );
    const asRoot = { "x-vault-token": token };
    await call(`PUT ${first.api}/sys/unseal`, { key: keys[0] });
    await eventually("the first is active", () => call(`GET ${first.api}/sys/health`));
    await call(`POST ${first.api}/sys/mounts/kept`, { type: "kv" }, asRoot);
    await call(`PUT ${first.api}/kept/colour`, { is: "blue" }, asRoot);

    const second = await startVault(stage, etcd);
    await call(`PUT ${second.api}/sys/unseal`, { key: keys[0] });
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
