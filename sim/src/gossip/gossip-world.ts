import type { SocketAddress } from "@caucus/chitchat";
import type { Counters } from "../kernel/counters.ts";
import type { World } from "../kernel/world.ts";
import type { GossipSuite } from "./checkers/gossip-suite.ts";
import type { GossipCounterName } from "./gossip-floors.ts";
import type { GossipSwarmOptions } from "./gossip-options.ts";
import type { KnownState } from "./known-state.ts";
import type { Owners } from "./owners.ts";
import type { PromiseBarrier } from "./promise-barrier.ts";
import type { QuietTime } from "./quiet-time.ts";
import type { Sealing } from "./sealing.ts";

/** Everything that the processes of one gossip simulation share. */
export interface GossipWorld extends World {
  readonly options: GossipSwarmOptions;
  readonly counters: Counters<GossipCounterName>;
  readonly suite: GossipSuite;
  readonly owners: Owners;
  readonly sealing: Sealing;
  readonly quietTime: QuietTime;
  readonly barrier: PromiseBarrier;
  /** Delivers a datagram to the process on this machine, if one is running. */
  deliver(label: number, datagram: Uint8Array, from: SocketAddress): void;
  /** What the process on this machine knows about an id, if one is running. */
  viewAt(label: number, id: string): KnownState | undefined;
  /** Called for every datagram sent to a machine, so that an adversary can listen. */
  overheard(datagram: Uint8Array, from: SocketAddress, to: SocketAddress): void;
  /** Called for every datagram sent to an address without a machine. */
  strayed(datagram: Uint8Array, to: SocketAddress): void;
  /** Whether the healed phase has begun, in which there are no more faults or writes. */
  isOver(): boolean;
}
