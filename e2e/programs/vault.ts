import { eventually, freePorts } from "@caucus/base/testing";
import type { CaucusProcess } from "@caucus/cli/testing";
import { call, START_MS_MAX, type Stage } from "./stage.ts";

export async function startVault(
  stage: Stage,
  storage: object,
): Promise<{ api: string; running: CaucusProcess }> {
  const [address, clusterAddress] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const config = {
    storage,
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

/** Initializes and unseals a Vault, and stores the secret `kept/colour`. */
export async function initialize(
  api: string,
): Promise<{ key: string | undefined; asRoot: Record<string, string> }> {
  const { keys, root_token: token } = await call<{ keys: string[]; root_token: string }>(
    `PUT ${api}/sys/init`,
    { secret_shares: 1, secret_threshold: 1 },
  );
  const asRoot = { "x-vault-token": token };
  await call(`PUT ${api}/sys/unseal`, { key: keys[0] });
  await eventually("Vault is active", () => call(`GET ${api}/sys/health`));
  await call(`POST ${api}/sys/mounts/kept`, { type: "kv" }, asRoot);
  await call(`PUT ${api}/kept/colour`, { is: "blue" }, asRoot);
  return { key: keys[0], asRoot };
}
