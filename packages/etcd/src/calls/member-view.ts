import type { MessageInitShape } from "@bufbuild/protobuf";
import type { KvService, NodeStatus } from "@caucus/node";
import type { ResponseHeaderSchema } from "../generated/rpc_pb.ts";

const LOOK_EVERY_MS = 100;

export type Header = MessageInitShape<typeof ResponseHeaderSchema>;

/** The id of a member or a cluster for clients of etcd: its first 64 bits, but never 0. */
export function shortId(hex: string): bigint {
  return BigInt(`0x${hex.slice(0, 16)}`) || 1n;
}

/** What every call needs to know of this member. Its whole status would cost too much for each. */
export class MemberView {
  readonly #service: Pick<KvService, "status">;
  readonly #cutOffMs: number;
  readonly #timer: NodeJS.Timeout;
  readonly #listeners = new Set<() => void>();
  #ids = { clusterId: 0n, memberId: 0n, raftTerm: 0n };
  #ledAtMs: number = Number.NEGATIVE_INFINITY;
  #lookedAtMs = 0;
  #isCutOff = true;

  constructor(service: Pick<KvService, "status">, cutOffMs: number) {
    this.#service = service;
    this.#cutOffMs = cutOffMs;
    this.#timer = setInterval(() => this.status(), LOOK_EVERY_MS).unref();
    this.status();
  }

  /** Whether it has known no leader for longer than an election takes, or since its start. */
  get isCutOff(): boolean {
    if (this.#isCutOff) this.status();
    return this.#isCutOff;
  }

  /** Calls `listener` when {@link isCutOff} changes, until the returned function is called. */
  onChange(listener: () => void): () => boolean {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** `revision`: by default, the latest one that this member has applied. */
  header(revision: number = this.status().revision): Header {
    const { clusterId, memberId, raftTerm } = this.#ids;
    return { clusterId, memberId, revision: BigInt(revision), raftTerm };
  }

  status(): NodeStatus {
    const status = this.#service.status();
    const { cluster, key, leader, state, term } = status;
    const clusterId = cluster === undefined ? 0n : shortId(cluster);
    this.#ids = { clusterId, memberId: shortId(key), raftTerm: BigInt(term) };
    const nowMs = performance.now();
    const isLed = leader !== undefined && state !== "waiting" && state !== "poisoned";
    // A node whose event loop has stalled gets the whole time to find its leader again.
    const hasStalled = nowMs - this.#lookedAtMs > this.#cutOffMs && !this.#isCutOff;
    this.#lookedAtMs = nowMs;
    if (isLed || hasStalled) this.#ledAtMs = nowMs;
    const isCutOff = nowMs - this.#ledAtMs >= this.#cutOffMs;
    if (isCutOff !== this.#isCutOff) {
      this.#isCutOff = isCutOff;
      for (const listener of [...this.#listeners]) setImmediate(listener);
    }
    return status;
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
