/** A service registry to measure: three servers and two agents, which speak Consul's HTTP API and DNS. */
import assert from "node:assert/strict";

export const HOST = "127.0.0.1";

export interface RegistryAgent {
  readonly httpPort: number;
  readonly dnsPort: number;
  /** Resolves when it serves HTTP. */
  start(): Promise<void>;
  /** Resolves when it has ended. */
  kill(signal: NodeJS.Signals): Promise<unknown>;
}

export interface RegistrySystem {
  readonly name: string;
  /** Instances change on the one, and the other is asked. */
  readonly owner: RegistryAgent;
  readonly asked: RegistryAgent;
  /** Kills servers, the leader first, until so many are left. */
  leaveServers(count: number): Promise<void>;
  stop(): Promise<void>;
}

export function call(
  { httpPort }: Pick<RegistryAgent, "httpPort">,
  method: "GET" | "PUT",
  path: string,
  body?: object,
): Promise<Response> {
  return fetch(`http://${HOST}:${httpPort}/v1/${path}`, {
    method,
    signal: AbortSignal.timeout(60_000),
    ...(body && { body: JSON.stringify(body), headers: { "content-type": "application/json" } }),
  });
}

/** Rejects unless it succeeds. */
export async function put(agent: RegistryAgent, path: string, body?: object): Promise<void> {
  const answer = await call(agent, "PUT", path, body);
  const text = await answer.text();
  assert.equal(answer.status, 200, `${path}: ${text}`);
}
