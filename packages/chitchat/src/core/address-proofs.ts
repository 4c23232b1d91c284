/**
 * Tracks which addresses have proved that they receive this node's datagrams. UDP source addresses
 * can be forged, so a long reply could flood a victim that never sent anything. Only proved
 * addresses therefore get long replies.
 */
import { nextInteger, putNewest, type Rng } from "@caucus/base";
import { DATAGRAM_BYTES_MAX } from "../wire/limits.ts";
import { formatSocketAddress, type SocketAddress } from "./socket-address.ts";

/**
 * Size limit of a reply to an unproved address, as a multiple of the size of the received datagram.
 */
const STRANGER_FACTOR = 4;
/**
 * Limit on the replies to one proved address per round. A peer that is far behind needs about six
 * datagrams.
 */
const ROUND_BYTES_MAX = 8 * DATAGRAM_BYTES_MAX;
/**
 * How long a proof is valid, in ms. After that, the address may belong to another host. Each reply
 * to a Syn renews the proof.
 */
const PROOF_MS = 600_000;
const PROOFS_MAX = 4_096;
/** Maximum number of unanswered Syns that are remembered. The oldest are evicted. */
const QUESTIONS_MAX = 4_096;
/** G38: for this many further rounds, the reply to a Syn proves its address. A round trip can take several. */
const QUESTION_ROUNDS = 50;
/**
 * Limit of the random steps between heartbeats. Guessing the heartbeat of one Syn takes about 2^26
 * datagrams, which costs more than a proof is worth.
 */
const LEAP = 2 ** 26;
/**
 * From here on, heartbeats grow by one, so that they never exceed a u64. Reaching this takes
 * centuries, or months under a flood.
 */
const LEAPS_END = 2n ** 63n;

interface Proof {
  readonly sinceMs: number;
  round: number;
  /** Bytes of the replies sent in `round`. */
  spent: number;
}

/** A Syn that has not been answered yet. */
interface Question {
  readonly heartbeat: bigint;
  readonly isProbe: boolean;
  readonly round: number;
}

function questionKey(address: string, heartbeat: bigint | undefined): string {
  return `${address} ${heartbeat}`;
}

/**
 * An address proves itself by replying to a Syn: the digest in the reply repeats the heartbeat from
 * the Syn, which was sent to no other address. Several Syns to one address can be unanswered. That
 * makes a guess no likelier to hit, because their heartbeats are a random step apart.
 */
export class AddressProofs {
  readonly #rng: Rng;
  readonly #messageBytesMax: number;
  readonly #proofs = new Map<string, Proof>();
  /** By address and heartbeat, oldest first. */
  readonly #questions = new Map<string, Question>();
  /** For each address, the heartbeat of the last Syn that it was sent in this round. */
  readonly #askedInRound = new Map<string, bigint>();
  #round = 0;

  constructor(rng: Rng, messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
    this.#rng = rng;
  }

  /** Raises a heartbeat by a random step, so that the result can't be guessed. */
  leap(heartbeat: bigint): bigint {
    return heartbeat < LEAPS_END ? heartbeat + BigInt(nextInteger(this.#rng, LEAP)) : heartbeat;
  }

  /** Begins a round, in which every address has its full allowance again. */
  beginRound(): void {
    this.#round++;
    this.#askedInRound.clear();
    for (const [key, { round }] of this.#questions) {
      if (this.#round - round <= QUESTION_ROUNDS) break;
      this.#questions.delete(key);
    }
  }

  isProved(address: SocketAddress, nowMs: number): boolean {
    return this.#proofOf(formatSocketAddress(address), nowMs) !== undefined;
  }

  /** Returns the maximum length of the reply to a datagram of `cameBytes` bytes. */
  room(address: SocketAddress, cameBytes: number, nowMs: number): number {
    const proof = this.#proofOf(formatSocketAddress(address), nowMs);
    const hasBudget = proof !== undefined && proof.spent < ROUND_BYTES_MAX;
    return hasBudget
      ? this.#messageBytesMax
      : Math.min(this.#messageBytesMax, STRANGER_FACTOR * cameBytes);
  }

  /** Records that a reply of this many bytes was sent. */
  spend(address: SocketAddress, bytes: number, nowMs: number): void {
    const proof = this.#proofOf(formatSocketAddress(address), nowMs);
    if (proof !== undefined) proof.spent += bytes;
  }

  /** Records that a Syn with this heartbeat was sent. */
  ask(address: SocketAddress, heartbeat: bigint, isProbe: boolean): void {
    const name = formatSocketAddress(address);
    const question = { heartbeat, isProbe, round: this.#round };
    putNewest(this.#questions, questionKey(name, heartbeat), question, QUESTIONS_MAX);
    putNewest(this.#askedInRound, name, heartbeat, QUESTIONS_MAX);
  }

  /**
   * Whether a Syn that was sent to the address in this round is still unanswered. The reply may be
   * on its way.
   */
  isAsked(address: SocketAddress): boolean {
    const name = formatSocketAddress(address);
    return this.#questions.has(questionKey(name, this.#askedInRound.get(name)));
  }

  /**
   * Handles the heartbeat that a SynAck repeats. If it proves the address, returns the Syn that was
   * answered.
   */
  answered(
    address: SocketAddress,
    heartbeat: bigint | undefined,
    nowMs: number,
  ): Question | undefined {
    const key = questionKey(formatSocketAddress(address), heartbeat);
    const question = this.#questions.get(key);
    if (question === undefined) return undefined;
    this.#questions.delete(key);
    this.prove(address, nowMs);
    return question;
  }

  prove(address: SocketAddress, nowMs: number): void {
    const key = formatSocketAddress(address);
    const { round, spent } = this.#proofOf(key, nowMs) ?? { round: this.#round, spent: 0 };
    putNewest(this.#proofs, key, { sinceMs: nowMs, round, spent }, PROOFS_MAX);
  }

  #proofOf(key: string, nowMs: number): Proof | undefined {
    const proof = this.#proofs.get(key);
    if (proof === undefined) return undefined;
    if (nowMs - proof.sinceMs > PROOF_MS) {
      this.#proofs.delete(key);
      return undefined;
    }
    if (proof.round !== this.#round) {
      proof.round = this.#round;
      proof.spent = 0;
    }
    return proof;
  }
}
