/** Keeps tests that were written against Caucus 0.1.0 working. All this is in `@caucus/raft` now. */
import type { ClusterId, MemberKey, PeerHandler, PeerTransport } from "@caucus/raft";
import { MemoryNetwork as RaftNetwork } from "@caucus/raft/memory";

export type { StartPair, TransportPair } from "@caucus/raft/testing";
export { RecordingHandler, RecordingReceiver, testPeerTransport } from "@caucus/raft/testing";

/** @deprecated Use `MemoryNetwork` of `@caucus/raft/memory`, with `transportOf`. */
export class MemoryNetwork {
  readonly cluster: ClusterId;
  readonly #network: RaftNetwork;

  constructor(cluster: ClusterId) {
    this.cluster = cluster;
    this.#network = new RaftNetwork(cluster);
  }

  attach(key: MemberKey, handler: PeerHandler): PeerTransport {
    this.#network.attach(key, handler);
    return this.#network.transportOf(key);
  }

  detach(key: MemberKey): void {
    this.#network.detach(key);
  }

  handlerOf(key: MemberKey): PeerHandler | undefined {
    return this.#network.handlerOf(key);
  }
}
