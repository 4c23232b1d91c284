import { CaucusError, type Clock } from "@caucus/base";
import { FairQueue, type WorkOwner } from "./fair-queue.ts";

/**
 * Classes of client work. No class has to wait for another. `watching`: health checks and metrics.
 * `connecting`: new connections. `reading`: what clients send in large pieces. `ordinary`: most
 * requests. `values`: reading one large value. `long`: replies with many records, and large bodies.
 * `events`: telling watches what has changed.
 */
export type WorkClass = keyof typeof SLICE_MS | "long" | "events";

/**
 * Time that each class gets per turn of the event loop, in ms. Work that has begun always finishes.
 * All writes proposed in one turn form one batch for Raft. Ordinary requests get the longest slice,
 * because a write costs less CPU time in a larger batch.
 */
const SLICE_MS = { watching: 5, connecting: 5, reading: 2, ordinary: 20, values: 5 } as const;

/**
 * Long work and events each get this share of the time that the last turn took, within these limits.
 * A put needs several turns, so they must be short. But a fixed short slice would starve lists and
 * watches on a node whose turns are full of other work.
 */
const BULK_SLICE = { share: 1 / 4, msMin: 0.2, msMax: 5 } as const;

/**
 * Maximum number of items per slice. The time limit alone would miss follow-up work, such as
 * parsing a write. A read counts as two items, so one slice is enough for the reads of a hundred
 * clients.
 */
const SLICE_ITEMS_MAX = 200;

/**
 * Number of `watching` items per turn that begin as soon as they arrive. A health check is two of
 * them, its connection and its request. If each waited for the next slice, the check would wait for
 * the work of several turns.
 */
const WATCHING_AT_ONCE = 20;

/**
 * Building a reply takes about 7 ms per megabyte, and so does parsing what a client sends. This
 * happens after the work that has allowed it, so the time measured for that does not include it.
 */
const BYTES_PER_MS = 150_000;

/**
 * While new connections are arriving, client work rests for as long as it has run before, but at
 * most this long, in ms. A turn counts for at most REST_TURN_MS_MAX: if it took longer, it had to
 * finish what was begun before, and has still accepted only one connection. In any case, client work
 * goes on after REST_LIMIT_MS.
 */
const REST_MS_MAX = 250;
const REST_TURN_MS_MAX = 2;
const REST_LIMIT_MS = 500;

type Work = () => void;

interface Waiting {
  readonly work: Work;
  readonly sinceMs: number;
  readonly owner: WorkOwner | undefined;
}

/** Addresses take turns, and so do the connections of each. All work without an owner is one client. */
function newQueue(): FairQueue<Waiting> {
  const ofClient = (): FairQueue<Waiting> => new FairQueue(({ owner }) => owner?.connection);
  return new FairQueue(({ owner }) => owner?.client, ofClient);
}

/**
 * N65: runs client work in slices, so that Raft's timers and the connections of other members are
 * served in time, however many requests clients send. Work for which no time is left waits for a
 * later turn. N66: admission limits the number of requests, and thereby the length of these queues.
 */
export class TimeSlices {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #defer: (turn: () => void) => void;
  readonly #queues: Readonly<Record<WorkClass, FairQueue<Waiting>>> = {
    watching: newQueue(),
    connecting: newQueue(),
    reading: newQueue(),
    ordinary: newQueue(),
    values: newQueue(),
    long: newQueue(),
    events: newQueue(),
  };
  readonly #arrivals: FairQueue<Waiting> = newQueue();
  readonly #allQueues: readonly FairQueue<Waiting>[] = [
    ...Object.values(this.#queues),
    this.#arrivals,
  ];
  #isDeferred = false;
  #isConnecting = false;
  #isResting = false;
  #restMs = 0;
  #restBeganMs: number = Number.NEGATIVE_INFINITY;
  #turnedMs: number = Number.NEGATIVE_INFINITY;
  #beganMs: number = Number.NEGATIVE_INFINITY;
  /** Estimated time, in ms, still needed to build the replies to this turn's reads. */
  #owedMs = 0;
  #itemsLeft = 0;
  #watchingLeft = WATCHING_AT_ONCE;
  #waitedMs = 0;
  #bulkMs: number = BULK_SLICE.msMin;

  constructor(clock: Pick<Clock, "monotonicMs">, defer: (turn: () => void) => void) {
    this.#clock = clock;
    this.#defer = defer;
  }

  /** How long the work that is being called has waited for its turn, in ms. Outside of that call, 0. */
  get waitedMs(): number {
    return this.#waitedMs;
  }

  get waiting(): number {
    let waiting = 0;
    for (const queue of this.#allQueues) waiting += queue.length;
    return waiting;
  }

  /** For how long one piece of long work or of events should run now, in ms. */
  get bulkMs(): number {
    return this.#bulkMs;
  }

  /**
   * Call when a client connects. Node.js accepts only one new connection per turn of the event
   * loop, and a health check may be among those still waiting. So while connections are arriving,
   * most turns do no client work, which makes the turns a hundred times shorter.
   */
  connectionCame(): void {
    this.#isConnecting = true;
  }

  /** Calls `work` once: immediately or in a later turn. */
  run(of: WorkClass, work: Work): void {
    this.runFor(undefined, of, work);
  }

  /** Like `run`, for a further step of a request. */
  runFor(owner: WorkOwner | undefined, of: WorkClass, work: () => void): void {
    this.#enter(this.#queues[of], owner, of, work);
  }

  /** Like `runFor`, for the first step. It comes after the ordinary work that has begun. */
  start(owner: WorkOwner, work: () => void): void {
    this.#enter(this.#arrivals, owner, "ordinary", work);
  }

  #enter(queue: FairQueue<Waiting>, owner: WorkOwner | undefined, of: WorkClass, work: Work): void {
    const nowMs = this.#clock.monotonicMs();
    if (!this.#isDeferred && !this.#isConnecting) this.#begin(nowMs);
    // Defer the next turn before calling `work`, because `work` may make Raft defer
    // its batch. The next turn then runs before Raft closes that batch, so writes that
    // are still queued can join it.
    this.#goOn();
    if (queue.length === 0 && this.#mayBegin(of, nowMs)) {
      this.#waitedMs = 0;
      work();
    } else queue.push({ work, sinceMs: nowMs, owner });
  }

  /**
   * Call from work after which this many bytes are sent or parsed, so that its turn ends sooner.
   */
  owe(bytes: number): void {
    this.#owedMs += bytes / BYTES_PER_MS;
  }

  /** Resolves with the result of `work`, or rejects with its error. */
  call<T>(of: WorkClass, work: () => T): Promise<T> {
    return this.callFor(undefined, of, work);
  }

  /** Like `call`, for a further step of a request. */
  callFor<T>(owner: WorkOwner | undefined, of: WorkClass, work: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.runFor(owner, of, () => {
        try {
          resolve(work());
        } catch (thrown) {
          reject(CaucusError.from(thrown));
        }
      });
    });
  }

  /** Whether there is time left in this turn. Counts the item if so. */
  #mayBegin(of: WorkClass, nowMs: number): boolean {
    if (of === "watching") return this.#watchingLeft-- > 0;
    const usedMs = nowMs - this.#beganMs + this.#owedMs;
    const sliceMs = of === "long" || of === "events" ? this.#bulkMs : SLICE_MS[of];
    return usedMs < sliceMs && this.#itemsLeft-- > 0;
  }

  /** A slice lasts until the deferred call. If work is waiting by then, further slices follow. */
  #goOn(): void {
    if (this.#isDeferred) return;
    this.#isDeferred = true;
    this.#defer(() => {
      this.#isDeferred = false;
      this.#itemsLeft = 0;
      this.#watchingLeft = WATCHING_AT_ONCE;
      const nowMs = this.#clock.monotonicMs();
      const { msMax, msMin, share } = BULK_SLICE;
      this.#bulkMs = Math.min(Math.max(share * (nowMs - this.#beganMs), msMin), msMax);
      if (this.waiting === 0) return;
      this.#turn(nowMs);
      this.#goOn();
    });
  }

  #begin(nowMs: number): void {
    this.#beganMs = nowMs;
    this.#owedMs = 0;
    this.#itemsLeft = SLICE_ITEMS_MAX;
  }

  #turn(nowMs: number): void {
    const { watching, connecting, reading, ordinary, values, long, events } = this.#queues;
    this.#owedMs = 0;
    this.#serve(watching, SLICE_MS.watching);
    this.#isResting = this.#mayRest(nowMs) && this.#isConnecting && this.waiting > 0;
    this.#isConnecting = false;
    if (this.#isResting) return;
    this.#begin(nowMs);
    this.#serve(connecting, SLICE_MS.connecting);
    this.#serve(reading, SLICE_MS.reading);
    const leftMs = this.#serve(ordinary, SLICE_MS.ordinary);
    this.#serve(this.#arrivals, leftMs);
    this.#serve(values, SLICE_MS.values);
    this.#serve(events, this.#bulkMs);
    this.#serve(long, this.#bulkMs);
  }

  /** Measures this turn, and says whether client work may rest in it. Call it once per turn. */
  #mayRest(nowMs: number): boolean {
    const turnMs = nowMs - this.#turnedMs;
    this.#turnedMs = nowMs;
    if (!this.#isResting) {
      this.#restBeganMs = nowMs;
      this.#restMs = Math.min(this.#restMs + turnMs, REST_MS_MAX);
    } else if (nowMs - this.#restBeganMs >= REST_LIMIT_MS) this.#restMs = 0;
    else this.#restMs -= Math.min(turnMs, REST_TURN_MS_MAX);
    return this.#restMs > 0;
  }

  /** Runs at least one item, so that no class can starve another. Returns the rest of the slice. */
  #serve(queue: FairQueue<Waiting>, sliceMs: number): number {
    if (queue.length === 0) return sliceMs;
    let nowMs = this.#clock.monotonicMs();
    const endMs = nowMs + this.#owedMs + sliceMs;
    for (let items = 0; items < SLICE_ITEMS_MAX && queue.length > 0; items++) {
      if (items > 0 && nowMs + this.#owedMs >= endMs) break;
      const { sinceMs, work } = queue.shift() as Waiting;
      this.#waitedMs = nowMs - sinceMs;
      work();
      nowMs = this.#clock.monotonicMs();
    }
    this.#waitedMs = 0;
    return endMs - nowMs - this.#owedMs;
  }
}
