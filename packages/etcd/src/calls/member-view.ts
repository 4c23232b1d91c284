import type { MessageInitShape } from "@bufbuild/protobuf";
import type { KvService, NodeStatus } from "@caucus/node";
import type { ResponseHeaderSchema } from "../generated/rpc_pb.ts";

/** How old the view may be for a call, and while this member has no leader. */
const LOOK_EVERY_MS = 100;
/** Without calls, it is refreshed only this often in the time after which a member is cut off. */
const LOOKS_AT_REST = 3;

export type Header = MessageInitShape<typeof ResponseHeaderSchema>;

/** The id of a member or a cluster for clients of etcd: its first 64 bits, but never 0. */
export function shortId(hex: string): bigint {
  return BigInt(`0x${hex.slice(0, 16)}`) || 1n;
}

/** What every call needs to know of this member. Its whole status would cost too much for each. */
export class MemberView {
  readonly #service: Pick<KvService, "status">;
  readonly #cutOffMs: number;
  readonly #listeners = new Set<() => void>();
  #timer: NodeJS.Timeout | undefined;
  #isLed = false;
  #ids = { clusterId: 0n, memberId: 0n, raftTerm: 0n };
  #ledAtMs: number = Number.NEGATIVE_INFINITY;
  #lookedAtMs = 0;
  #isCutOff = true;

  constructor(service: Pick<KvService, "status">, cutOffMs: number) {
    this.#service = service;
    this.#cutOffMs = cutOffMs;
    this.#keepLooking();
  }

  /** Whether it has known no leader for longer than an election takes, or since its start. */
  get isCutOff(): boolean {
    if (this.#isCutOff || this.#isOld()) this.status();
    return this.#isCutOff;
  }

  /** Calls `listener` when {@link isCutOff} changes, until the returned function is called. */
  onChange(listener: () => void): () => boolean {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** `revision`: by default, the latest one that this member has applied. */
  header(revision: number = this.status().revision): Header {
    if (this.#isOld()) this.status();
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
    // The leader may have been known until just before this look.
    if (isLed || this.#isLed || hasStalled) this.#ledAtMs = nowMs;
    this.#isLed = isLed;
    const isCutOff = nowMs - this.#ledAtMs >= this.#cutOffMs;
    if (isCutOff !== this.#isCutOff) {
      this.#isCutOff = isCutOff;
      for (const listener of [...this.#listeners]) setImmediate(listener);
    }
    return status;
  }

  close(): void {
    clearTimeout(this.#timer);
  }

  #isOld(): boolean {
    return performance.now() - this.#lookedAtMs > LOOK_EVERY_MS;
  }

  #keepLooking(): void {
    this.status();
    const restMs = this.#isLed ? this.#cutOffMs / LOOKS_AT_REST : 0;
    this.#timer = setTimeout(() => this.#keepLooking(), Math.max(LOOK_EVERY_MS, restMs)).unref();
  }
}
