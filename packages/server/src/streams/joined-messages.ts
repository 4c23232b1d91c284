import { partitionPoint } from "@caucus/base";
import type { RevisionMessage, WatchMessage } from "@caucus/node";

/** Up to this size, messages are not counted: the number of watches already bounds their total. */
export const SMALL_MESSAGE_BYTES: number = 16 * 1_024;

/** Longer ones would save no time. This is far below what any client refuses. */
const JOINED_BYTES_MAX: number = 128 * 1_024;

export type Encode = (message: WatchMessage) => Buffer;

const known = new WeakMap<readonly RevisionMessage[], Map<Encode, JoinedMessages>>();

/** H56: small messages of whole revisions that follow each other, in the encoding of one protocol. */
export class JoinedMessages {
  readonly pieces: readonly Buffer[];
  readonly #messages: readonly RevisionMessage[];
  /** The bytes up to the end of each piece. */
  readonly #ends: readonly number[];
  #whole: Buffer | undefined;

  /** Joins the first messages. Watches that are equally far share the result. */
  static of(messages: readonly RevisionMessage[], encode: Encode): JoinedMessages {
    const encodings = known.get(messages) ?? new Map<Encode, JoinedMessages>();
    const found = encodings.get(encode);
    if (found !== undefined) return found;
    const [pieces, ends]: [Buffer[], number[]] = [[], []];
    for (const message of messages) {
      const piece = encode(message);
      const end = (ends.at(-1) ?? 0) + piece.length;
      if (piece.length > SMALL_MESSAGE_BYTES || end > JOINED_BYTES_MAX) break;
      pieces.push(piece);
      ends.push(end);
    }
    const joined = new JoinedMessages(messages.slice(0, pieces.length), pieces, ends);
    known.set(messages, encodings.set(encode, joined));
    return joined;
  }

  private constructor(
    messages: readonly RevisionMessage[],
    pieces: readonly Buffer[],
    ends: readonly number[],
  ) {
    this.#messages = messages;
    this.pieces = pieces;
    this.#ends = ends;
  }

  get bytes(): number {
    return this.#ends.at(-1) ?? 0;
  }

  /** That of the last piece. */
  get revision(): number {
    return this.#messages.at(-1)?.revision ?? 0;
  }

  /** All pieces in one buffer. */
  get whole(): Buffer {
    if (this.#whole !== undefined) return this.#whole;
    // A slice of Node's pool would keep all of that alive.
    const whole = Buffer.allocUnsafeSlow(this.bytes);
    for (const [at, piece] of this.pieces.entries()) whole.set(piece, this.#ends[at - 1] ?? 0);
    this.#whole = whole;
    return whole;
  }

  upToRevision(last: number): JoinedMessages {
    return this.#first(partitionPoint(this.#messages, ({ revision }) => revision <= last));
  }

  upToBytes(bytesMax: number): JoinedMessages {
    return this.#first(partitionPoint(this.#ends, (end) => end <= bytesMax));
  }

  #first(count: number): JoinedMessages {
    if (count === this.pieces.length) return this;
    const first = <Item>(items: readonly Item[]): Item[] => items.slice(0, count);
    return new JoinedMessages(first(this.#messages), first(this.pieces), first(this.#ends));
  }
}
