import type { MessageInitShape } from "@bufbuild/protobuf";
import type { RevisionMessage, WatchEvent } from "@caucus/node";
import type { Exchange } from "../../calls/exchange.ts";
import { encode, sent } from "../../calls/method.ts";
import { Status } from "../../calls/status.ts";
import { Event_EventType, type EventSchema } from "../../generated/mvcc_pb.ts";
import { WatchResponseSchema } from "../../generated/rpc_pb.ts";
import { keyValueOf } from "../keys.ts";
import type { ServiceParts } from "../service-parts.ts";

/** The events of one revision are one message of at most this size, unless the watch takes fragments. */
export const JOINED_BYTES_MAX: number = 30 * 1_024 * 1_024;

/** A revision that the node delivers in parts. */
interface Parted {
  readonly id: bigint;
  /** The parts that are kept until the last one, and their size. */
  readonly joined: Buffer[];
  bytes: number;
  /** What must wait for the last part. */
  readonly after: (() => void)[];
}

/** Writes to one stream of watches. Nothing comes between two fragments: the client in Go would drop it. */
export class WatchWriter {
  readonly #parts: ServiceParts;
  readonly #exchange: Exchange;
  #parted: Parted | undefined;
  /** Resolves when the client has made room for all answers so far, events aside. */
  taken: Promise<void> = Promise.resolve();

  constructor(parts: ServiceParts, exchange: Exchange) {
    this.#parts = parts;
    this.#exchange = exchange;
  }

  /** Whether another watch is in the middle of a revision. If so, `resume` is called after it. */
  mustWait(id: bigint | undefined, resume: () => void): boolean {
    if (this.#parted === undefined || this.#parted.id === id) return false;
    this.#parted.after.push(resume);
    return true;
  }

  send(answer: MessageInitShape<typeof WatchResponseSchema>): void {
    this.taken = new Promise((resolve) => {
      const send = (): void => resolve(sent(this.#exchange, WatchResponseSchema, answer));
      if (!this.mustWait(undefined, send)) send();
    });
  }

  /** Returns false if the revision is too large for one message. */
  sendEvents(
    { id, takesFragments }: { readonly id: bigint; readonly takesFragments: boolean },
    { isLast, revision }: RevisionMessage,
    events: Buffer,
    taken: (() => void) | undefined,
  ): boolean {
    if (!isLast) this.#parted ??= { id, joined: [], bytes: 0, after: [] };
    const parted = this.#parted;
    if (parted !== undefined && !isLast && !takesFragments) {
      if (taken !== undefined) setImmediate(taken);
      return this.#keep(parted, events);
    }
    const header = this.#parts.member.header(revision);
    const head = encode(WatchResponseSchema, { header, watchId: id, fragment: !isLast });
    if (parted === undefined || !isLast) {
      this.#exchange.send(WatchResponseSchema, [head, events], taken);
      return true;
    }
    this.#exchange.send(WatchResponseSchema, [head, ...parted.joined, events], () => {
      this.#giveBack(parted);
      taken?.();
    });
    this.#goOn(parted);
    return true;
  }

  /** Call this when a watch ends. */
  abandon(id: bigint): void {
    const parted = this.#parted;
    if (parted?.id !== id) return;
    this.#giveBack(parted);
    this.#goOn(parted);
  }

  #keep(parted: Parted, events: Buffer): boolean {
    if (parted.bytes + events.length > JOINED_BYTES_MAX) return false;
    if (
      this.#parts.server.budgets.events.take(this.#exchange.socket, events.length) === undefined
    ) {
      parted.joined.push(events);
      parted.bytes += events.length;
    } else {
      // Waiting could block all watches that hold a part. Clients resume after this status.
      this.#exchange.end(
        new Status("unavailable", "caucus: there is no memory for a large revision now"),
      );
    }
    return true;
  }

  #giveBack({ bytes }: Parted): void {
    this.#parts.server.budgets.events.giveBack(this.#exchange.socket, bytes);
  }

  #goOn({ after }: Parted): void {
    this.#parted = undefined;
    for (const waiting of after) waiting();
  }
}

/** Watches that ask for the same get the same message. */
const encoded = new WeakMap<RevisionMessage, Buffer>();

/** An answer with nothing but these events. Answers that are joined have the fields of both. */
export function encodeEvents(message: RevisionMessage): Buffer {
  const known = encoded.get(message);
  if (known !== undefined) return known;
  const events = message.events.map((event) => eventOf(event, message.revision));
  const { buffer, byteOffset, length } = encode(WatchResponseSchema, { events });
  const bytes = Buffer.from(buffer, byteOffset, length);
  encoded.set(message, bytes);
  return bytes;
}

function eventOf(
  { key, previous, record }: WatchEvent,
  revision: number,
): MessageInitShape<typeof EventSchema> {
  const prevKv = previous && keyValueOf({ key, record: previous });
  return record === undefined
    ? { type: Event_EventType.DELETE, kv: { key, modRevision: BigInt(revision) }, prevKv }
    : { kv: keyValueOf({ key, record }), prevKv };
}
