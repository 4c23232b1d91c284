import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { eventually, freePorts } from "@caucus/base/testing";
import type { AgentProcess, RegistryCluster } from "@caucus/cli/testing";

export interface DnsAgent {
  readonly process: AgentProcess;
  /** The ports of the service's instances, or the code of the resolver's error. */
  ports(service?: string): Promise<string>;
  /** Resolves once DNS gives these. */
  gives(ports: string, service?: string): Promise<unknown>;
  call(method: string, path: string, json?: unknown, token?: string): Promise<Response>;
  /** An instance of `web` with a TTL check that passes for ten minutes. */
  register(port: number, token?: string): Promise<void>;
  tell(port: number, status: string, token?: string): Promise<void>;
}

export async function addDnsAgent(
  cluster: RegistryCluster,
  name: string,
  flags: readonly string[] = [],
): Promise<DnsAgent> {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const process = await cluster.addAgent(name, ["--dns-addr", address, ...flags]);
  const resolver = new Resolver({ timeout: 2_000, tries: 1 });
  resolver.setServers([address]);
  const ports: DnsAgent["ports"] = (service = "web") =>
    resolver.resolveSrv(`${service}.service.consul`).then(
      (found) =>
        found
          .map(({ port }) => port)
          .sort()
          .join(),
      ({ code }) => code,
    );
  const call: DnsAgent["call"] = (method, path, json, token) =>
    fetch(`http://${process.apiAddress}${path}`, {
      method,
      headers: {
        ...(json === undefined ? {} : { "content-type": "application/json" }),
        ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      },
      body: json === undefined ? null : JSON.stringify(json),
    });
  const succeeds = async (...asked: Parameters<typeof call>) => {
    const answer = await call(...asked);
    assert.equal(answer.status, 200, await answer.text());
  };
  const checks = [{ ttl_ms: 600_000, status: "passing" }];
  return {
    ...{ process, ports, call },
    gives: (wanted, service) =>
      eventually(`${name} gives ${wanted}`, async () => assert.equal(await ports(service), wanted)),
    register: (port, token) =>
      eventually(`${name} registers`, () =>
        succeeds("PUT", `/api/services/web/instances/w${port}`, { port, checks }, token),
      ),
    tell: (port, status, token) =>
      succeeds("POST", `/api/services/web/instances/w${port}/heartbeat`, { status }, token),
  };
}

/** Asks without a pause while `work` runs. Returns the distinct answers. */
export async function answersDuring(agent: DnsAgent, work: () => Promise<void>): Promise<string[]> {
  const answers = new Set<string>();
  let isOver = false;
  const working = work().finally(() => {
    isOver = true;
  });
  const ask = async () => {
    while (!isOver) answers.add(await agent.ports());
  };
  await Promise.all([working, ask()]);
  return [...answers];
}
