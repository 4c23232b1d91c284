/** New clusters of Caucus, etcd and Consul, in the shapes that the features ask for. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { createSecret, rootCredentials } from "@caucus/security";
import { targetOf } from "../load/http-load.ts";
import { completeReserve, programIn } from "../systems/caucus-system.ts";
import { startConsul } from "../systems/consul-system.ts";
import { startEtcdSystem } from "../systems/etcd-system.ts";
import { ConsulDriver } from "./drivers/consul-driver.ts";
import { base64, type Driver, type Endpoint, HOST } from "./drivers/driver.ts";
import { GatewayDriver } from "./drivers/gateway-driver.ts";
import { GrpcDriver } from "./drivers/grpc-driver.ts";
import { KEYS_START } from "./key-set.ts";

export interface Shape {
  readonly members: number;
  /** With TLS, and a token that is not root's, and may use the keys that begin with `KEYS_START`. */
  readonly isSecured?: boolean;
}

export interface Cluster {
  /** The members, the leader first; or else the agent. */
  readonly endpoints: readonly Endpoint[];
  readonly nodes: readonly { readonly pid: number }[];
  /** Clients of the leader, which prepare and check what is not measured. */
  readonly keeper: Pick<Driver, "put" | "export" | "transact"> & { revision?(): Promise<number> };
  readonly registrar: ConsulDriver;
}

/** `defer` takes what must happen at the end, also if the start fails. */
export type Start = (
  shape: Shape,
  hasAgent: boolean,
  defer: (end: () => unknown) => void,
) => Promise<Cluster>;

/** `checkout` is another build. Default: this one. */
export function caucusOf(checkout?: string): Start {
  return async ({ members, isSecured }, hasAgent, defer) => {
    const ports = await freePorts(2 * members + 1);
    const [etcdPorts, dnsPorts] = [ports.slice(0, members), ports.slice(members)];
    const dns = (at: number): string[] => (isSecured ? [] : [`--dns-addr=${HOST}:${dnsPorts[at]}`]);
    const [program, secret] = [programIn(checkout), isSecured ? createSecret() : undefined];
    const cluster = await RegistryCluster.start({
      size: members,
      program,
      ...(secret && { secret }),
      flags: ["--log-level=warn"],
      formedBy: (addresses, at) => [
        ...(members === 1 ? ["--bootstrap", "--gossip-look-ms=0"] : ["--join", addresses.join()]),
        `--etcd-addr=${HOST}:${etcdPorts[at]}`,
        ...dns(at),
      ],
    });
    defer(() => cluster[Symbol.asyncDispose]());
    await Promise.all(cluster.members.nodes.map(completeReserve));
    const leader = await cluster.members.leader();
    const token = secret && (await cluster.token("bench", `read,write,delete=${KEYS_START}*`));
    const ca = secret && (await rootCredentials([secret])).ca;
    const direct = [...new Set([leader, ...cluster.members.nodes])].map((node) => {
      const [etcdPort = 0, dnsPort = 0] = [etcdPorts[node.label - 1], dnsPorts[node.label - 1]];
      return { httpPort: targetOf(node).port, etcdPort, dnsPort, token, ca, program };
    });
    if (hasAgent) await cluster.addAgent("agent", ["--log-level=warn", ...dns(members)], program);
    const agents = cluster.agents.map((agent) => {
      const dnsPort = dnsPorts[members] ?? 0;
      return { httpPort: targetOf(agent).port, etcdPort: 0, dnsPort, token, program };
    });
    const nodes = [...cluster.members.nodes, ...cluster.agents];
    const made = clusterOf(direct, agents, nodes, GrpcDriver, defer);
    await untilServing(made, isSecured);
    return made;
  };
}

export const startEtcd: Start = async ({ members, isSecured }, _hasAgent, defer) => {
  const tls = isSecured ? await certificateFiles(defer) : undefined;
  const [tlsPort = 0] = await freePorts(1);
  const system = await startEtcdSystem("etcd", members, 0, ({ clientUrl }) =>
    tls === undefined
      ? []
      : [
          ...["--listen-client-urls", `${clientUrl},https://${HOST}:${tlsPort}`],
          ...["--cert-file", tls.cert_file, "--key-file", tls.key_file],
          ...["--auth-token-ttl", "3600"],
        ],
  );
  defer(() => system.stop());
  const plain = system.nodes.map(({ port }) => ({ httpPort: port, etcdPort: port, dnsPort: 0 }));
  const token = tls && (await secureEtcd(plain[0] as Endpoint));
  const secured = { httpPort: tlsPort, etcdPort: tlsPort, dnsPort: 0, token, ca: "" };
  return clusterOf(tls === undefined ? plain : [secured], [], system.nodes, GrpcDriver, defer);
};

export const startConsulCluster: Start = async ({ members, isSecured }, hasAgent, defer) => {
  const tls = isSecured ? await certificateFiles(defer) : undefined;
  const [master, [tlsPort = 0]] = [randomUUID(), await freePorts(1)];
  const acl = { enabled: true, default_policy: "deny", tokens: { master, agent: master } };
  const consul = await startConsul(members, Number(hasAgent), (at) => ({
    // What Consul recommends for production. It only shortens the first election.
    performance: { raft_multiplier: 1 },
    ...(tls && { acl, primary_datacenter: "dc1" }),
    ...(tls && at === 0 && { ...tls, ports: { https: tlsPort } }),
  }));
  defer(consul.stop);
  const [leader, all] = [await consul.leader(), consul.processes];
  const token = tls && (await secureConsul({ ...portsOf(leader), token: master }));
  const direct = [...new Set([leader, ...all.slice(0, members)])].map((server) => ({
    ...portsOf(server),
    ...(tls && { httpPort: tlsPort, token, ca: "" }),
  }));
  const agents = all.slice(members).map((agent) => ({ ...portsOf(agent), token }));
  const nodes = all.map(({ pid = 0 }) => ({ pid }));
  const made = clusterOf(direct, agents, nodes, ConsulDriver, defer);
  await untilServing(made, isSecured);
  return made;
};

function portsOf({ httpPort, dnsPort }: Pick<Endpoint, "httpPort" | "dnsPort">): Endpoint {
  return { httpPort, dnsPort, etcdPort: 0 };
}

function clusterOf(
  members: readonly Endpoint[],
  agents: readonly Endpoint[],
  nodes: Cluster["nodes"],
  Keeper: typeof GrpcDriver | typeof ConsulDriver,
  defer: (end: () => unknown) => void,
): Cluster {
  const leader = members[0] as Endpoint;
  const [keeper, registrar] = [new Keeper(leader), new ConsulDriver(leader)];
  for (const client of [keeper, registrar]) defer(() => client.close());
  return { endpoints: agents.length > 0 ? agents : members, nodes, keeper, registrar };
}

/** A session needs a node that is registered and healthy, which it becomes some time after its start. */
async function untilServing({ endpoints }: Cluster, isSecured = false): Promise<void> {
  for (const endpoint of endpoints) {
    const client = new ConsulDriver(endpoint);
    await eventually("a node serves", async () => {
      if (isSecured) assert.equal(await client.get(KEYS_START), undefined);
      else await client.revoke(await client.grant());
    }).finally(() => client.close());
  }
}

async function certificateFiles(
  defer: (end: () => unknown) => void,
): Promise<{ cert_file: string; key_file: string }> {
  const folder = await mkdtemp(join(tmpdir(), "caucus-bench-"));
  defer(() => rm(folder, { recursive: true }));
  const files = { cert_file: join(folder, "cert.pem"), key_file: join(folder, "key.pem") };
  const { cert, key } = await rootCredentials([createSecret()]);
  await Promise.all([writeFile(files.cert_file, cert), writeFile(files.key_file, key)]);
  return files;
}

/** Turns authentication on, and returns a token. */
async function secureEtcd(endpoint: Endpoint): Promise<string> {
  const [gateway, password] = [new GatewayDriver(endpoint), randomUUID()];
  try {
    for (const name of ["root", "bench"]) {
      await gateway.post("auth/user/add", { name, password });
      await gateway.post("auth/role/add", { name });
      await gateway.post("auth/user/grant", { user: name, role: name });
    }
    const range = { key: base64(KEYS_START), range_end: base64(`${KEYS_START}~`) };
    const perm = { permType: "READWRITE", ...range };
    await gateway.post("auth/role/grant", { name: "bench", perm });
    await gateway.post("auth/enable", {});
    const signedIn = await gateway.post("auth/authenticate", { name: "bench", password });
    return signedIn.json<{ token: string }>().token;
  } finally {
    gateway.close();
  }
}

async function secureConsul(endpoint: Endpoint): Promise<string> {
  const root = new ConsulDriver(endpoint);
  try {
    const policy = { Name: "bench", Rules: `key_prefix "${KEYS_START}" { policy = "write" }` };
    await eventually("Consul's ACLs are ready", () => root.write("acl/policy", policy));
    const created = await root.write("acl/token", { Policies: [{ Name: "bench" }] });
    return created.json<{ SecretID: string }>().SecretID;
  } finally {
    root.close();
  }
}
