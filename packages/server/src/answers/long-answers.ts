/**
 * H43, H150: builds and sends the long answers of all APIs. Memory is reserved before anything long is
 * read, and equal requests share one answer (docs/design/long-answers.md).
 */
import { assert } from "@caucus/base";
import { TickBudget } from "@caucus/base/internal";
import type { Budgets } from "../memory/budgets.ts";
import {
  AnswerMemory,
  bytesIn,
  PAGE_BYTES,
  type Pieces,
  type Recipient,
  SLOT_BYTES,
} from "./answer-memory.ts";

/** An answer of this size needs no reservation: the number of requests bounds their total. */
const UNCOUNTED_BYTES: number = 16 * 1_024;
const SHORT_PAGE_BYTES: number = 64 * 1_024;
const CACHED_MAX = 2_000;
/** A socket takes this much in about a quarter of a millisecond. */
const TURN_BYTES: number = 256 * 1_024;
/** Where other work makes the ticks long, long answers keep a share of about this many bytes per ms. */
const BYTES_PER_MS: number = 64 * 1_024;
const TURN_BYTES_MAX: number = 1_024 * 1_024;

export interface Built extends Pieces {
  /** The latest revision when it was read. */
  readonly revision: number;
  /** Whether it has turned out to be for its own recipient only. One with a `rest` always is. */
  readonly isPrivate?: boolean;
}

export interface AnswerPlan<Result extends Built> {
  /** Requests of one name share an answer, so judge the rights afterwards. Default: it is not shared. */
  readonly name?: string | undefined;
  /** The answer must be of this revision or a later one. Default 0. */
  readonly revision?: number;
  /** Whether the answer is cached for later requests. Default false. */
  readonly isCached?: boolean;
  /** Whether the caller has found that the answer is not small. Default false. */
  readonly isLong?: boolean;
  /** Resolves with undefined if the answer is beyond the scope of `memory`. It is then called with more. */
  build(memory: AnswerMemory): Promise<Result | undefined>;
}

/** Turns a piece into the parts that are written one by one. */
export type Cut = (piece: Uint8Array) => Iterable<Uint8Array>;

export interface LongAnswer<Result extends Built = Built> {
  readonly built: Result;
  /** Call it once, and take each part when the socket has the one before. */
  parts(cut?: Cut): AsyncGenerator<Uint8Array>;
}

interface Finished {
  readonly built: Built;
  readonly bytes: number;
  /** The requests that are sending it. The first one pays for all. */
  readonly senders: Set<AnswerMemory>;
}

export class LongAnswers {
  readonly #budgets: Budgets;
  /** H150: what all long answers together write in a tick, because another client's put takes several. */
  readonly #sentBytes = new TickBudget(TURN_BYTES, (begin) => {
    const beganMs = performance.now();
    const share = (): number => (performance.now() - beganMs) * BYTES_PER_MS;
    setImmediate(() => begin(Math.max(TURN_BYTES, Math.min(share(), TURN_BYTES_MAX))));
  });
  readonly #building = new Map<string, Promise<unknown>>();
  readonly #sending = new Map<string, Finished>();
  /** Oldest first. */
  readonly #cached = new Map<string, Finished>();
  #cachedBytes = 0;

  constructor(budgets: Budgets) {
    this.#budgets = budgets;
  }

  /** @throws what `build` throws, and CaucusError like `Reservation.hold` */
  async get<Result extends Built>(
    recipient: Recipient,
    plan: AnswerPlan<Result>,
  ): Promise<LongAnswer<Result>> {
    // H104: a user must not wait for a build that waits for the memory of strangers.
    const name = plan.name === undefined ? "" : `${recipient.standing} ${plan.name}`;
    const memory = new AnswerMemory(this.#budgets, recipient);
    let own: Finished | undefined;
    recipient.onClose(() => {
      own?.senders.delete(memory);
      const [heir] = own?.senders ?? [];
      memory.close(heir);
      if (heir === undefined && this.#sending.get(name) === own) this.#sending.delete(name);
    });
    const build = async (): Promise<void> => {
      const built = await this.#build(plan, memory);
      memory.check();
      own = { built, bytes: bytesIn(built.pieces), senders: new Set([memory]) };
      if (built.rest !== undefined) return;
      memory.count(own.bytes, true);
      if (name === "" || built.isPrivate === true) return;
      this.#sending.set(name, own);
      if (plan.isCached === true) this.#cache(name, own);
    };
    while (own === undefined) {
      memory.check();
      own = this.#join(name, plan.revision ?? 0, memory);
      if (own === undefined) await (this.#building.get(name) ?? this.#lead(name, build()));
    }
    const built = own.built as Result;
    return { built, parts: (cut = bySize) => this.#parts(built, memory, cut) };
  }

  /** The others build for themselves after a failure, which may be that of this client's rights. */
  #lead(name: string, building: Promise<void>): Promise<void> {
    const forget = (): boolean => this.#building.delete(name);
    if (name !== "") this.#building.set(name, building.then(forget, forget));
    return building;
  }

  #join(name: string, revision: number, memory: AnswerMemory): Finished | undefined {
    const known = this.#sending.get(name) ?? this.#cached.get(name);
    if (known === undefined || known.built.revision < revision) return undefined;
    if (known.senders.size === 0) {
      if (!this.#tryAdmit(known.bytes, memory)) return undefined;
      memory.count(known.bytes, true);
    }
    known.senders.add(memory);
    return known;
  }

  #tryAdmit(bytes: number, memory: AnswerMemory): boolean {
    const { answers } = this.#budgets.of[memory.recipient.standing];
    return bytes <= UNCOUNTED_BYTES || memory.tryReserve(answers, bytes);
  }

  /** While all slots are taken, shorter answers pass the queue for them: each size has its own pool. */
  async #build(plan: AnswerPlan<Built>, memory: AnswerMemory): Promise<Built> {
    const { answers, lists } = this.#budgets.of[memory.recipient.standing];
    const attempt = (scope: AnswerMemory["scope"], pageBytes: number) => {
      memory.scope = scope;
      memory.pageBytes = pageBytes;
      return plan.build(memory);
    };
    const admitted = (built: Built | undefined): Built | undefined =>
      built && this.#tryAdmit(bytesIn(built.pieces), memory) ? built : undefined;
    const small = plan.isLong ? undefined : await attempt("small", UNCOUNTED_BYTES).then(admitted);
    if (small !== undefined) return small;
    if (!memory.tryReserve(lists, SLOT_BYTES)) {
      for (const bytes of [SHORT_PAGE_BYTES, PAGE_BYTES]) {
        await memory.reserve(bytes === PAGE_BYTES ? answers : lists, bytes);
        const built = await attempt("page", bytes);
        if (built !== undefined) return built;
      }
      await memory.reserve(lists, SLOT_BYTES);
    }
    const built = await attempt("slot", PAGE_BYTES);
    assert(built !== undefined, "every answer can be built in a slot");
    return built;
  }

  #cache(name: string, finished: Finished): void {
    const { cachedBytesMax } = this.#budgets;
    this.#evict(name);
    if (finished.bytes > cachedBytesMax) return;
    this.#cached.set(name, finished);
    this.#cachedBytes += name.length + finished.bytes;
    for (const oldest of this.#cached.keys()) {
      if (this.#cached.size <= CACHED_MAX && this.#cachedBytes <= cachedBytesMax) break;
      this.#evict(oldest);
    }
  }

  #evict(name: string): void {
    const { bytes = 0 } = this.#cached.get(name) ?? {};
    if (this.#cached.delete(name)) this.#cachedBytes -= name.length + bytes;
  }

  async *#parts(
    { pieces, rest }: Built,
    memory: AnswerMemory,
    cut: Cut,
  ): AsyncGenerator<Uint8Array> {
    for await (const piece of rest === undefined ? pieces : streamed(pieces, rest, memory)) {
      for (const part of cut(piece)) {
        await new Promise<void>((send) => this.#sentBytes.run(send, part.length));
        memory.check();
        yield part;
      }
    }
  }
}

/** Frees each piece once it is sent, and reads the next one while the last one is being sent. */
async function* streamed(
  pieces: Uint8Array[],
  rest: AsyncIterator<Uint8Array>,
  memory: AnswerMemory,
): AsyncGenerator<Uint8Array> {
  const bytesMin = memory.scope === "slot" ? SLOT_BYTES : memory.pageBytes;
  for (;;) {
    const next = pieces.length <= 1 ? rest.next() : undefined;
    // A failure is thrown below, unless the client has gone by then.
    next?.catch(() => undefined);
    memory.count(Math.max(bytesMin, bytesIn(pieces)), true);
    yield* pieces.splice(0, 1);
    if (next === undefined) continue;
    memory.count(bytesMin, false);
    const { done, value } = await next;
    if (done === true) return;
    pieces.push(value);
  }
}

function* bySize(piece: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < piece.length; at += TURN_BYTES) yield piece.subarray(at, at + TURN_BYTES);
}
