/** Three members and an agent for the programs that were written for Consul, plain or with a secret. */
import { join } from "node:path";
import { eventually, freePorts, sampled } from "@caucus/base/testing";
import { type CaucusProcess, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { type Secured, startSecured } from "../../consul/acl/secured-cluster.ts";
import { launchConsul } from "../../testing/consul-process.ts";
import { call, START_MS_MAX, type Stage } from "../stage.ts";

type Mode = "plain" | "with a secret";
export const MODES: readonly Mode[] = sampled(["with a secret", "plain"]);

export const ROOT_TOKEN = "the-root-token";
export const AS_ROOT: Record<string, string> = { "x-consul-token": ROOT_TOKEN };
/** The settings of a Consul that allows nothing by default. */
export const WITH_ACLS: object = {
  acl: { enabled: true, default_policy: "deny", tokens: { master: ROOT_TOKEN, agent: ROOT_TOKEN } },
};

export interface ConsulStage {
  readonly cluster: RegistryCluster;
  /** Of the agent. */
  readonly address: string;
  /** Empty without a secret. */
  readonly token: string;
  /** Both, as the Go client of Consul reads them. */
  readonly environment: NodeJS.ProcessEnv;
  get<Answer>(path: string): Promise<Answer>;
}

/** With a secret, the token has only these permissions. */
export async function startAsConsul(
  stage: Stage,
  mode: Mode,
  ...permissions: readonly string[]
): Promise<ConsulStage> {
  const secret = mode === "plain" ? {} : { secret: createSecret() };
  const cluster = await RegistryCluster.start({ size: 3, ...secret });
  stage.adopt(cluster);
  const { apiAddress: address } = await cluster.addAgent("edge");
  const token = mode === "plain" ? "" : await cluster.token("program", ...permissions);
  await eventually("the agent is in the registry", async () =>
    /edge/.test(await cluster.caucus("service", "nodes")),
  );
  return {
    cluster,
    address,
    token,
    environment: { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: token },
    get: (path) => call(`GET ${address}/v1/${path}`, undefined, { "x-consul-token": token }),
  };
}

/** A member with a secret, and the address of its agent `edge`. */
export async function startWithAcls(stage: Stage): Promise<Secured & { readonly address: string }> {
  const secured = await startSecured();
  stage.adopt(secured.cluster);
  const agent = await secured.cluster.addAgent("edge");
  await secured.as(secured.root, agent).settled();
  return { ...secured, address: agent.apiAddress };
}

/** Kills the leader, and resolves when it is a ready member again. */
export async function killLeader({ members }: RegistryCluster): Promise<void> {
  const leader = await members.leader();
  await leader.kill("SIGKILL");
  await members.leader();
  await leader.start();
  await members.ready();
}

/** Consul itself, with its data in memory. */
export async function startConsul(
  stage: Stage,
  more: object = {},
  flags: readonly string[] = [],
): Promise<{ address: string; running: CaucusProcess }> {
  const [http, server, lan] = await freePorts(3);
  const ports = { http, server, serf_lan: lan, dns: -1, grpc: -1, ...Object(more).ports };
  const running = launchConsul(
    join(stage.folder, "consul.json"),
    { ...more, ports },
    ["-dev", ...flags],
    (program, ...argv) => stage.start(program, argv),
  );
  const address = `127.0.0.1:${http}`;
  await eventually(
    "Consul has its node",
    async () =>
      (await call<unknown[]>(`GET ${address}/v1/health/state/passing`, undefined, AS_ROOT)).length >
      0,
    START_MS_MAX,
  );
  return { address, running };
}
