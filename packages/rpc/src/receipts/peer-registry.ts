import { putNewest } from "@caucus/base";
import type { Member, MemberKey } from "@caucus/raft";
import { Reach } from "../grpc/reach.ts";
import { PeerReleases } from "./peer-releases.ts";
import type { ReceiptBook } from "./receipt-book.ts";

/** Limit on remembered keys. The oldest is dropped first. */
const PEERS_MAX = 1_024;

interface PeerRecord {
  startCounter: number;
  rpcAddress: string;
  contactMs: number;
  receivedBytes: number;
}

/**
 * What this process has learned about its peers from handshakes in both directions. The server and
 * the transport share it. So when a peer connects, the transport can connect back at once, to the
 * address that the peer reported.
 */
export class PeerRegistry {
  /** Give it to the node's {@link NodeCalls} too, so that they know how far the peers are. */
  readonly reach: Reach = new Reach();
  releases: PeerReleases = new PeerReleases();
  readonly receipts: ReceiptBook;
  readonly #peers: Map<MemberKey, PeerRecord> = new Map();
  #companyMs: number;
  #members: ReadonlyMap<MemberKey, Member> = new Map();
  readonly #nowMs: () => number;
  #onCall: ((key: MemberKey, restarted: boolean) => void) | undefined;

  constructor(receipts: ReceiptBook, nowMs: () => number = () => performance.now()) {
    this.receipts = receipts;
    this.#nowMs = nowMs;
    this.#companyMs = nowMs();
  }

  /** Sets the members of the current configuration. */
  setMembers(members: readonly Member[]): void {
    this.#members = new Map(members.map((member) => [member.key, member]));
  }

  /**
   * The address that the current configuration has for `key`; undefined if `key` is not a member.
   */
  configuredAddressOf(key: MemberKey): string | undefined {
    return this.#members.get(key)?.rpcAddress;
  }

  /**
   * Whether no member has been heard from for `ms`. Before the first contact, counts
   * from the start of this process.
   */
  isAloneFor(ms: number): boolean {
    return this.#nowMs() - this.#companyMs > ms;
  }

  /** The latest start counter of `key`. */
  startCounterOf(key: MemberKey): number | undefined {
    return this.#peers.get(key)?.startCounter;
  }

  /** Call after a handshake with `key` in either direction. */
  recordHandshake(key: MemberKey, startCounter: number, rpcAddress: string): void {
    const [contactMs, receivedBytes] = [this.#nowMs(), this.receivedBytes(key)];
    putNewest(this.#peers, key, { startCounter, rpcAddress, contactMs, receivedBytes }, PEERS_MAX);
  }

  /** Call when something has arrived from `key`. */
  touch(key: MemberKey, bytes = 0): void {
    const known = this.#peers.get(key);
    if (known !== undefined) {
      known.contactMs = this.#nowMs();
      known.receivedBytes += bytes;
    }
    if (this.#members.has(key)) this.#companyMs = this.#nowMs();
  }

  receivedBytes(key: MemberKey): number {
    return this.#peers.get(key)?.receivedBytes ?? 0;
  }

  /**
   * Call when the peer has opened a stream to this node, so it can be reached now. `restarted`: the
   * peer has restarted, so streams to its earlier process are dead.
   */
  called(key: MemberKey, restarted: boolean): void {
    this.#onCall?.(key, restarted);
  }

  /** Sets the observer of `called`. There is only one, the transport. */
  observe(onCall: ((key: MemberKey, restarted: boolean) => void) | undefined): void {
    this.#onCall = onCall;
  }

  /**
   * The peer's address according to the latest handshake: the one at which this node reached it, or
   * the one that the peer reported.
   */
  addressOf(key: MemberKey): string | undefined {
    return this.#peers.get(key)?.rpcAddress;
  }

  /** Milliseconds since the peer was last heard; undefined if never. */
  lastContactMs(key: MemberKey): number | undefined {
    const known = this.#peers.get(key);
    return known === undefined ? undefined : this.#nowMs() - known.contactMs;
  }
}
