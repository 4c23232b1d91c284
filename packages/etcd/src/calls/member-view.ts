import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { MemberApi, NodeStatus } from "@caucus/node";
import type { LeaderContact } from "@caucus/server";
import { type ResponseHeaderSchema, WatchResponseSchema } from "../generated/rpc_pb.ts";

/** How old the ids in the header of an answer may be. */
const LOOK_EVERY_MS = 100;

export type Header = MessageInitShape<typeof ResponseHeaderSchema>;

/** The id of a member or a cluster for clients of etcd: its first 64 bits, but never 0. */
export function shortId(hex: string): bigint {
  return BigInt(`0x${hex.slice(0, 16)}`) || 1n;
}

/** What every call needs to know of this member. Its whole status would cost too much for each. */
export class MemberView {
  readonly #service: Pick<MemberApi, "status">;
  readonly #cutOffMs: number;
  readonly #listeners = new Set<() => void>();
  readonly #contact: LeaderContact;
  #ids = { clusterId: 0n, memberId: 0n, raftTerm: 0n };
  #encoded: { readonly revision: number; readonly bytes: Uint8Array } | undefined;
  #lookedAtMs = 0;
  #isCutOff = true;

  constructor(service: Pick<MemberApi, "status">, contact: LeaderContact, cutOffMs: number) {
    this.#service = service;
    this.#cutOffMs = cutOffMs;
    this.#contact = contact;
    contact.onLook(() => this.#judge());
    this.#judge();
  }

  /** Whether it has known no leader for longer than an election takes, or since its start. */
  get isCutOff(): boolean {
    this.#judge();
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

  /** An answer of any kind with nothing but its header. Thousands of watches may need the same one. */
  encodedHeader(revision: number): Uint8Array {
    if (this.#encoded?.revision !== revision || this.#isOld()) {
      const bytes = toBinary(
        WatchResponseSchema,
        create(WatchResponseSchema, { header: this.header(revision) }),
      );
      this.#encoded = { revision, bytes };
    }
    return this.#encoded.bytes;
  }

  status(): NodeStatus {
    const status = this.#service.status();
    const { cluster, key, term } = status;
    const clusterId = cluster === undefined ? 0n : shortId(cluster);
    this.#ids = { clusterId, memberId: shortId(key), raftTerm: BigInt(term) };
    this.#lookedAtMs = performance.now();
    this.#encoded = undefined;
    return status;
  }

  #isOld(): boolean {
    return performance.now() - this.#lookedAtMs > LOOK_EVERY_MS;
  }

  #judge(): void {
    const { leaderlessMs } = this.#contact;
    const isCutOff =
      leaderlessMs !== undefined && (this.#isCutOff || leaderlessMs >= this.#cutOffMs);
    if (isCutOff === this.#isCutOff) return;
    this.#isCutOff = isCutOff;
    this.status();
    for (const listener of [...this.#listeners]) setImmediate(listener);
  }
}
