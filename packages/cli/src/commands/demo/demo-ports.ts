/** The ports of the nodes of `caucus demo`. */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { ExitError } from "../../framework/command/exit-codes.ts";
import type { OptionSchema } from "../../framework/command/option-schema.ts";
import { checkPorts, whyNotListen } from "../../framework/port-check.ts";

/** How many nodes the demo runs. */
export const DEMO_NODES = 3;
export const HOST = "127.0.0.1";

const PORT_BASE = 10_001;
/** Not 2379, which belongs to the etcd that its users may have. */
const ETCD_PORT_BASE = 12_379;
const FIRST_PORT = { type: "integer", min: 1, max: 65_535 - DEMO_NODES + 1 } as const;

export interface PortFlags {
  readonly portBase: number;
  readonly etcdPortBase: number | undefined;
}

export const PORT_SCHEMA: OptionSchema<PortFlags> = {
  portBase: {
    ...FIRST_PORT,
    default: PORT_BASE,
    doc: `The port of the first of the ${DEMO_NODES} nodes on ${HOST}; the others use the next ones.`,
  },
  etcdPortBase: {
    ...FIRST_PORT,
    defaultText: `${ETCD_PORT_BASE}, or any free ports if one is taken or --port-base is changed`,
    doc: "The same for their etcd API.",
  },
};

/** One of each for every node. */
export interface DemoPorts {
  readonly api: readonly number[];
  readonly etcd: readonly number[];
}

/** Rejects with ExitError if a port that the flags name can't be had. */
export async function choosePorts({ etcdPortBase, portBase }: PortFlags): Promise<DemoPorts> {
  if (etcdPortBase !== undefined && Math.abs(etcdPortBase - portBase) < DEMO_NODES) {
    throw new ExitError(
      "usage",
      `--etcd-port-base must be at least ${DEMO_NODES} away from --port-base ${portBase}, not ${etcdPortBase}`,
    );
  }
  const api = await checkedRow(portBase, "--port-base");
  if (etcdPortBase !== undefined)
    return { api, etcd: await checkedRow(etcdPortBase, "--etcd-port-base") };
  const usual = rowFrom(ETCD_PORT_BASE);
  // Demos that start together differ in --port-base, and must not race for the usual ports.
  const isUsual = portBase === PORT_BASE && (await Promise.all(usual.map(isFree))).every(Boolean);
  return { api, etcd: isUsual ? usual : await anyPorts(api) };
}

function rowFrom(first: number): readonly number[] {
  return Array.from({ length: DEMO_NODES }, (_, index) => first + index);
}

async function checkedRow(first: number, flag: string): Promise<readonly number[]> {
  const ports = rowFrom(first);
  await checkPorts(
    ports.map((port) => ({ address: `${HOST}:${port}`, protocol: "tcp" })),
    (why) => `${why}; choose ${DEMO_NODES} others with ${flag} (now ${first})`,
  );
  return ports;
}

async function isFree(port: number): Promise<boolean> {
  return (await whyNotListen({ address: `${HOST}:${port}`, protocol: "tcp" })) === undefined;
}

/** Lets the system choose, which does not know yet that `taken` will be. */
async function anyPorts(taken: readonly number[]): Promise<readonly number[]> {
  const servers = Array.from({ length: 2 * DEMO_NODES }, () => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports.filter((port) => !taken.includes(port)).slice(0, DEMO_NODES);
}
