import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { ByteWriter } from "@caucus/base";
import type { MemberApi, NodeStatus } from "@caucus/node";
import type { LeaderContact } from "@caucus/server";
import { ResponseHeaderSchema } from "../generated/rpc_pb.ts";

/** How old the ids in the header of an answer may be. */
const LOOK_EVERY_MS = 100;

/** The first byte of each field. A header has four numbers, so its length is one byte. */
const [HEADER, REVISION, RAFT_TERM] = [0x0a, 0x18, 0x20];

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
  #encodedIds: Uint8Array | undefined;
  #revision = 0;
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
    if (this.#isOld()) this.status();
    if (this.#encoded?.revision === revision) return this.#encoded.bytes;
    const { clusterId, memberId, raftTerm } = this.#ids;
    // The library would take ten times as long.
    const writer = new ByteWriter();
    const field = (tag: number, value: number): void => {
      if (value === 0) return;
      writer.u8(tag);
      writer.varint(value);
    };
    const ids = { clusterId, memberId };
    this.#encodedIds ??= toBinary(ResponseHeaderSchema, create(ResponseHeaderSchema, ids));
    writer.raw(Uint8Array.of(HEADER, 0));
    writer.raw(this.#encodedIds);
    field(REVISION, revision);
    field(RAFT_TERM, Number(raftTerm));
    const bytes = writer.finish();
    bytes[1] = bytes.length - 2;
    this.#encoded = { revision, bytes };
    return this.#encoded.bytes;
  }

  /** The lower of this revision and the latest one that this member has applied. */
  applied(revision: number): number {
    return revision <= this.#revision ? revision : Math.min(revision, this.status().revision);
  }

  status(): NodeStatus {
    const status = this.#service.status();
    const { cluster, key, term } = status;
    const clusterId = cluster === undefined ? 0n : shortId(cluster);
    this.#ids = { clusterId, memberId: shortId(key), raftTerm: BigInt(term) };
    this.#lookedAtMs = performance.now();
    this.#revision = status.revision;
    this.#encoded = undefined;
    this.#encodedIds = undefined;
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
