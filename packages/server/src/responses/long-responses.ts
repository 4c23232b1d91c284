/**
 * H43, H150: builds and sends the long responses of all APIs. Memory is reserved before anything long is
 * read, and equal requests share one response (docs/design/long-answers.md).
 */
import { allowanceOf, type Scheduler } from "@caucus/base";
import type { RequiredPermission } from "@caucus/node";
import type { RequestContext } from "../context/request-context.ts";
import { type Building, bytesIn, type Pieces, ResponseMemory } from "./response-memory.ts";

const CACHED_MAX = 2_000;
/** With the work around it, a socket takes about a millisecond for such a part. */
const PART_BYTES_MAX: number = 256 * 1_024;

export interface Built extends Pieces {
  /** The latest revision when it was read. */
  readonly revision: number;
  /** Whether it has turned out to be for its own request only. One with a `rest` always is. */
  readonly isPrivate?: boolean;
}

export interface ResponsePlan<Result extends Built> {
  /** They are checked once the response is built, and it breaks off when its caller loses one. */
  readonly permissions: readonly RequiredPermission[];
  /** Whether it counts towards its user's streams. Default false. */
  readonly isStream?: boolean;
  /** Requests of one name share a response. Default: it is not shared. */
  readonly name?: string | undefined;
  /** The response must be of this revision or a later one. Default 0. */
  readonly revision?: number;
  /** Whether the response is cached for later requests. Default false. */
  readonly isCached?: boolean;
  /** It runs again if `memory` has a shortage. */
  build(memory: ResponseMemory): Promise<Result>;
}

/** Turns a piece into the parts that are written one by one. */
export type Cut = (piece: Uint8Array) => Iterable<Uint8Array>;

export type Write = (part: Uint8Array) => Promise<unknown>;

export interface LongResponse<Result extends Built = Built> {
  readonly built: Result;
  /** Call it once. `write` resolves when the socket has the part, and must not keep it. */
  send(write: Write, cut?: Cut): Promise<void>;
}

interface Finished {
  readonly built: Built;
  readonly bytes: number;
  /** The requests that are sending it. The first one pays for all. */
  readonly senders: Set<ResponseMemory>;
}

/** The open requests of one name. */
interface Crowd {
  readonly members: Set<ResponseMemory>;
  building?: Building | undefined;
  sending?: Finished | undefined;
}

export class LongResponses {
  readonly #scheduler: Scheduler;
  readonly #crowds = new Map<string, Crowd>();
  /** Oldest first. */
  readonly #cached = new Map<string, Finished>();
  #cachedBytes = 0;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Drops the oldest cached responses beyond their allowance. */
  shrink(): void {
    for (const oldest of this.#cached.keys()) {
      if (this.#cached.size <= CACHED_MAX && this.#cachedBytes <= allowanceOf("cachedAnswers"))
        break;
      this.#evict(oldest);
    }
  }

  /** @throws what `build` throws, and CaucusError like `Reservation.hold` and `Caller.hold` */
  async get<Result extends Built>(
    context: RequestContext,
    plan: ResponsePlan<Result>,
  ): Promise<LongResponse<Result>> {
    // H104: what an anonymous client sends counts in the budgets of its own class.
    const name = plan.name === undefined ? "" : `${context.standing} ${plan.name}`;
    const crowd: Crowd = this.#crowds.get(name) ?? { members: new Set() };
    let own: Finished | undefined;
    const leave = (): void => {
      const [payer, heir] = own?.senders ?? [];
      if (payer === memory && heir !== undefined) memory.passTo(heir);
      own?.senders.delete(memory);
      if (crowd.sending?.senders.size === 0) crowd.sending = undefined;
      if (crowd.members.delete(memory) && crowd.members.size === 0) this.#crowds.delete(name);
      if (own?.built.rest !== undefined) own.built.pieces.length = 0;
      memory.release();
    };
    context.check();
    // This comes before the reservations are closed, so that an heir can take them over.
    context.onClose(leave);
    const memory = new ResponseMemory(context);
    crowd.members.add(memory);
    if (name !== "") this.#crowds.set(name, crowd);
    while (own === undefined) {
      try {
        context.check();
        own = this.#join(crowd, name, plan.revision ?? 0, memory);
        if (own !== undefined) break;
        if (crowd.building === undefined) own = await this.#lead(crowd, name, plan, memory);
        else await memory.follow(crowd.building);
      } catch (thrown) {
        if (memory.shortage === undefined) throw thrown;
        await memory.waitOutShortage();
      }
    }
    if (!context.isOpen) leave();
    const { built, bytes } = own as Finished & { readonly built: Result };
    const { isStream = false, permissions } = plan;
    await context.caller.require(permissions);
    if (isStream || built.rest !== undefined || bytes > context.entrance.uncountedBytes)
      context.endWithout(permissions, isStream);
    context.onRevoked(leave);
    return { built, send: (write, cut = bySize) => this.#send(built, memory, write, cut) };
  }

  /** The others build for themselves after a failure, which may be that of this client's permissions. */
  async #lead(
    crowd: Crowd,
    name: string,
    plan: ResponsePlan<Built>,
    memory: ResponseMemory,
  ): Promise<Finished> {
    let resolve = (): void => {};
    const ended = new Promise<void>((done) => {
      resolve = done;
    });
    crowd.building = { by: memory, ended };
    memory.isShared = plan.isCached === true;
    try {
      const built = await plan.build(memory);
      memory.context.check();
      const own = { built, bytes: bytesIn(built.pieces), senders: new Set([memory]) };
      memory.beginSending(own.bytes);
      if (name === "" || built.rest !== undefined || built.isPrivate === true) return own;
      crowd.sending = own;
      if (plan.isCached === true) this.#cache(name, own);
      for (const member of crowd.members) member.wake();
      return own;
    } finally {
      crowd.building = undefined;
      resolve();
    }
  }

  #join(
    crowd: Crowd,
    name: string,
    revision: number,
    memory: ResponseMemory,
  ): Finished | undefined {
    const known = crowd.sending ?? this.#cached.get(name);
    if (known === undefined || known.built.revision < revision) return undefined;
    if (known.senders.size > 0) memory.release();
    else {
      memory.require(known.bytes);
      memory.beginSending(known.bytes);
    }
    known.senders.add(memory);
    return known;
  }

  #cache(name: string, finished: Finished): void {
    this.#evict(name);
    if (finished.bytes > allowanceOf("cachedAnswers")) return;
    // A piece may be cut from a pool of Node.js, or from a page, all of which it would keep alive.
    const { pieces } = finished.built;
    for (const [at, piece] of pieces.entries())
      if (piece.buffer.byteLength > piece.length) pieces[at] = new Uint8Array(piece);
    this.#cached.set(name, finished);
    this.#cachedBytes += name.length + finished.bytes;
    this.shrink();
  }

  #evict(name: string): void {
    const { bytes = 0 } = this.#cached.get(name) ?? {};
    if (this.#cached.delete(name)) this.#cachedBytes -= name.length + bytes;
  }

  async #send(
    { pieces, rest }: Built,
    memory: ResponseMemory,
    write: Write,
    cut: Cut,
  ): Promise<void> {
    const { context, taken } = memory;
    const scheduler = this.#scheduler;
    const sendPiece = async (piece: Uint8Array): Promise<void> => {
      for (const part of cut(piece)) {
        // H150: all long responses share a slice, because another client's put takes several turns.
        await scheduler.call("sending", () =>
          scheduler.charge("sending", part.length / PART_BYTES_MAX),
        );
        context.check();
        const sinceMs = performance.now();
        await write(part);
        taken.bytes += part.length;
        taken.timeMs += performance.now() - sinceMs;
      }
    };
    if (rest !== undefined) return await stream(pieces, rest, memory, sendPiece);
    for (const piece of pieces) await sendPiece(piece);
  }
}

/**
 * Frees each piece once it is sent. For a fast client, it reads the next page meanwhile. A function that awaits keeps
 * all values that it has had, also those out of scope. So only functions that end with a piece may touch it.
 */
async function stream(
  pieces: Uint8Array[],
  rest: AsyncIterator<Uint8Array>,
  memory: ResponseMemory,
  sendPiece: (piece: Uint8Array) => Promise<void>,
): Promise<void> {
  const readNext = async (): Promise<boolean> => {
    const { done, value } = await rest.next();
    if (done !== true) pieces.push(value);
    return done !== true;
  };
  const sendFirst = (): Promise<void> | undefined =>
    pieces.length > 0 ? sendPiece(pieces.shift() as Uint8Array) : undefined;
  for (;;) {
    memory.count(bytesIn(pieces));
    const hasNext = pieces.length <= Number(memory.isFast) ? readNext() : undefined;
    // A failure is thrown below, unless the client has gone by then.
    hasNext?.catch(() => undefined);
    await sendFirst();
    if (hasNext === undefined) continue;
    memory.count(0, true);
    if (!(await hasNext)) return;
  }
}

function* bySize(piece: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < piece.length; at += PART_BYTES_MAX)
    yield piece.subarray(at, at + PART_BYTES_MAX);
}
