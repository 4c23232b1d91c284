/** The ports of the nodes of `caucus demo`. */

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { type AnySchema, ExitError, type FlagsOf } from "@caucus/cli-base";
import { checkPorts, whyNotListen } from "@caucus/cli-base/process";

/** How many nodes the demo runs. */
export const DEMO_NODES = 3;
export const HOST = "127.0.0.1";

const PORT_BASE = 10_001;
/** Not 2379, which belongs to the etcd that its users may have. */
const ETCD_PORT_BASE = 12_379;
/** Nor is this Consul's 8600. */
const DNS_PORT_BASE = 18_600;
const FIRST_PORT = { type: "integer", min: 1, max: 65_535 - DEMO_NODES + 1 } as const;

export const PORT_SCHEMA = {
  portBase: {
    ...FIRST_PORT,
    default: PORT_BASE,
    doc: `The port of the first of the ${DEMO_NODES} nodes on ${HOST}; the others use the next ones.`,
  },
  etcdPortBase: {
    ...FIRST_PORT,
    defaultText: `${ETCD_PORT_BASE}, or any free ports if one is taken or --port-base is changed`,
    doc: "The first of the ports for the nodes' etcd API.",
  },
  dnsPortBase: {
    ...FIRST_PORT,
    defaultText: `${DNS_PORT_BASE}, or any free ports if one is taken or --port-base is changed`,
    doc: "The first of the ports for the nodes' DNS.",
  },
} as const satisfies AnySchema;

export type PortFlags = FlagsOf<typeof PORT_SCHEMA>;

/** One of each for every node. */
export interface DemoPorts {
  readonly api: readonly number[];
  readonly etcd: readonly number[];
  readonly dns: readonly number[];
}

/** Rejects with ExitError if a port that the flags name can't be had. */
export async function choosePorts(flags: PortFlags): Promise<DemoPorts> {
  const { dnsPortBase, etcdPortBase, portBase } = flags;
  const all = {
    "--port-base": portBase,
    "--etcd-port-base": etcdPortBase,
    "--dns-port-base": dnsPortBase,
  };
  const named = Object.entries(all).flatMap(([flag, first]) =>
    first === undefined ? [] : { flag, first },
  );
  for (const [at, { first, flag }] of named.entries()) {
    const near = named.slice(0, at).find((other) => Math.abs(other.first - first) < DEMO_NODES);
    if (near === undefined) continue;
    throw new ExitError(
      "usage",
      `${flag} must be at least ${DEMO_NODES} away from ${near.flag} ${near.first}, not ${first}`,
    );
  }
  for (const { first, flag } of named) await checkRow(first, flag);
  const taken = named.flatMap(({ first }) => rowFrom(first));
  const choose = async (
    first: number | undefined,
    usualFirst: number,
  ): Promise<readonly number[]> => {
    if (first !== undefined) return rowFrom(first);
    const usual = rowFrom(usualFirst);
    // Demos that start together differ in --port-base, and must not race for the usual ports.
    const mayBeUsual = portBase === PORT_BASE && !usual.some((port) => taken.includes(port));
    const isUsual = mayBeUsual && (await Promise.all(usual.map(isFree))).every(Boolean);
    const ports = isUsual ? usual : await anyPorts(taken);
    taken.push(...ports);
    return ports;
  };
  const etcd = await choose(etcdPortBase, ETCD_PORT_BASE);
  return { api: rowFrom(portBase), etcd, dns: await choose(dnsPortBase, DNS_PORT_BASE) };
}

function rowFrom(first: number): readonly number[] {
  return Array.from({ length: DEMO_NODES }, (_, index) => first + index);
}

async function checkRow(first: number, flag: string): Promise<void> {
  await checkPorts(
    rowFrom(first).map((port) => ({ address: `${HOST}:${port}`, protocol: "tcp" })),
    (why) => `${why}; choose ${DEMO_NODES} others with ${flag} (now ${first})`,
  );
}

async function isFree(port: number): Promise<boolean> {
  return (await whyNotListen({ address: `${HOST}:${port}`, protocol: "tcp" })) === undefined;
}

/** Lets the system choose, which does not know yet that `taken` will be. */
async function anyPorts(taken: readonly number[]): Promise<readonly number[]> {
  const servers = Array.from({ length: DEMO_NODES + taken.length }, () =>
    createServer().listen(0, HOST),
  );
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports.filter((port) => !taken.includes(port)).slice(0, DEMO_NODES);
}
