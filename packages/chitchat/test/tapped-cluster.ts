import type { SealRefusal } from "../src/core/seal/seal.ts";
import type { SealKey, SealOptions } from "../src/core/seal/seal-options.ts";
import type { SocketAddress } from "../src/core/socket-address.ts";
import type { Chitchat } from "../src/driver/chitchat.ts";
import type { ChitchatOptions } from "../src/driver/chitchat-options.ts";
import type { DatagramTransport } from "../src/driver/ports.ts";
import { VirtualCluster } from "../testing/virtual-cluster.ts";

export const KEY: SealKey = { id: 0x0a0b0c0d, key: new Uint8Array(32).fill(1) };
export const OTHER_KEY: SealKey = { id: 0xfffe0001, key: new Uint8Array(32).fill(2) };
export const REQUIRED: SealOptions = { mode: () => "required", keys: () => [KEY] };
export const MIXED: SealOptions = { ...REQUIRED, mode: () => "mixed" };

export interface Recording {
  readonly datagram: Uint8Array;
  readonly from: SocketAddress;
  readonly to: SocketAddress;
}

export interface TappedCluster {
  readonly cluster: VirtualCluster;
  /** Every datagram that was sent, whether or not it arrived. */
  readonly sent: Recording[];
  readonly a: Chitchat;
  readonly b: Chitchat;
}

/** Two or more sealed nodes that know each other. Nothing of them outlives their virtual time. */
export async function tappedCluster(
  options: Partial<ChitchatOptions> = {},
  size = 2,
): Promise<TappedCluster> {
  const sent: Recording[] = [];
  const transport: DatagramTransport = {
    async open(from, onDatagram) {
      const port = await cluster.network.open(from, onDatagram);
      const send = (datagram: Uint8Array, to: SocketAddress): void => {
        sent.push({ datagram: datagram.slice(), from, to });
        port.send(datagram, to);
      };
      return { ...port, send };
    },
  };
  const cluster = new VirtualCluster(1, { seal: REQUIRED, transport, ...options });
  const [a, b] = (await cluster.startAll(size)) as [Chitchat, Chitchat];
  cluster.time.runFor(3_000);
  return { cluster, sent, a, b };
}

/** The reasons for which the node has refused datagrams, with their numbers. */
export function refusals(node: Chitchat): Partial<Record<SealRefusal, number>> {
  const all = Object.entries(node.stats().seal?.refused ?? {});
  return Object.fromEntries(all.filter(([, count]) => count > 0));
}

/** The value that `node` has for a key of `owner`. */
export function seenBy(node: Chitchat, owner: Chitchat, key: string): string | undefined {
  return node
    .nodeStates()
    .findLast(({ id }) => id.nodeId === owner.id.nodeId)
    ?.get(key);
}
