import { BoundedQueue, CaucusError, type Clock } from "@caucus/base";

/**
 * Classes of client work. No class has to wait for another. `watching`: health checks and metrics.
 * `connecting`: new connections. `reading`: what clients send in large pieces. `ordinary`: most
 * requests. `long`: replies with many records, and large bodies. `events`: telling watches what has
 * changed.
 */
export type WorkClass = "watching" | "connecting" | "reading" | "ordinary" | "long" | "events";

/**
 * Time that each class gets per turn of the event loop, in ms. Work that has begun always finishes.
 * All writes proposed in one turn form one batch for Raft. Ordinary requests get the longest slice,
 * because a write costs less CPU time in a larger batch.
 */
const SLICE_MS: Readonly<Record<WorkClass, number>> = {
  watching: 5,
  connecting: 5,
  reading: 2,
  ordinary: 20,
  long: 5,
  events: 5,
};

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

const WAITING_MAX = 10_000;

/**
 * Work that has waited longer than this, in ms, is refused if at least a full slice is still queued
 * behind it. A shorter queue will soon be finished.
 */
const WAIT_MS_MAX = 2_000;

/**
 * For ordinary work, this many items must be queued behind it. They are short, and a single client
 * of HTTP/2 sends hundreds at once, which must not get a renewal refused on a slow machine.
 */
const ORDINARY_BURST_ITEMS = 2_000;

/**
 * Called with an error if the work waited too long or the queue was full. It must then refuse the
 * request with that error.
 */
type Work = (refusal?: CaucusError) => void;

interface Waiting {
  readonly work: Work;
  readonly sinceMs: number;
}

/**
 * N65: runs client work in slices, so that Raft's timers and the connections of other members are
 * served in time, however many requests clients send. Work for which no time is left waits for a
 * later turn, in order.
 */
export class TimeSlices {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #defer: (turn: () => void) => void;
  readonly #queues: Readonly<Record<WorkClass, BoundedQueue<Waiting>>> = {
    watching: new BoundedQueue(WAITING_MAX),
    connecting: new BoundedQueue(WAITING_MAX),
    reading: new BoundedQueue(WAITING_MAX),
    ordinary: new BoundedQueue(WAITING_MAX),
    long: new BoundedQueue(WAITING_MAX),
    events: new BoundedQueue(WAITING_MAX),
  };
  readonly #allQueues: readonly BoundedQueue<Waiting>[] = Object.values(this.#queues);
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
  #refused = 0;

  constructor(clock: Pick<Clock, "monotonicMs">, defer: (turn: () => void) => void) {
    this.#clock = clock;
    this.#defer = defer;
  }

  /**
   * How long the current work waited for its turn, in ms. This counts towards its client's timeout.
   */
  get waitedMs(): number {
    return this.#waitedMs;
  }

  get waiting(): number {
    let waiting = 0;
    for (const queue of this.#allQueues) waiting += queue.length;
    return waiting;
  }

  /** Number of refused work items. */
  get refused(): number {
    return this.#refused;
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
    const queue = this.#queues[of];
    const nowMs = this.#clock.monotonicMs();
    if (!this.#isDeferred && !this.#isConnecting) this.#begin(nowMs);
    // Defer the next turn before calling `work`, because `work` may make Raft defer
    // its batch. The next turn then runs before Raft closes that batch, so writes that
    // are still queued can join it.
    this.#goOn();
    if (queue.length === 0 && this.#mayBegin(of, nowMs)) {
      this.#waitedMs = 0;
      work();
    } else if (!queue.push({ work, sinceMs: nowMs })) {
      this.#refuse(work, `${WAITING_MAX} requests are already waiting for their turn`);
    }
  }

  /**
   * Call from work after which this many bytes are sent or parsed, so that its turn ends sooner.
   */
  owe(bytes: number): void {
    this.#owedMs += bytes / BYTES_PER_MS;
  }

  /** Resolves with the result of `work`, or rejects with its error or the refusal. */
  call<T>(of: WorkClass, work: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.run(of, (refusal) => {
        if (refusal !== undefined) {
          reject(refusal);
          return;
        }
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
    return usedMs < SLICE_MS[of] && this.#itemsLeft-- > 0;
  }

  /** A slice lasts until the deferred call. If work is waiting by then, further slices follow. */
  #goOn(): void {
    if (this.#isDeferred) return;
    this.#isDeferred = true;
    this.#defer(() => {
      this.#isDeferred = false;
      this.#itemsLeft = 0;
      this.#watchingLeft = WATCHING_AT_ONCE;
      if (this.waiting === 0) return;
      this.#turn();
      this.#goOn();
    });
  }

  #begin(nowMs: number): void {
    this.#beganMs = nowMs;
    this.#owedMs = 0;
    this.#itemsLeft = SLICE_ITEMS_MAX;
  }

  #turn(): void {
    const { watching, connecting, reading, ordinary, long, events } = this.#queues;
    const nowMs = this.#clock.monotonicMs();
    this.#owedMs = 0;
    this.#serve(watching, SLICE_MS.watching);
    this.#isResting = this.#mayRest(nowMs) && this.#isConnecting && this.waiting > 0;
    this.#isConnecting = false;
    if (this.#isResting) return;
    this.#begin(nowMs);
    this.#serve(connecting, SLICE_MS.connecting);
    this.#serve(reading, SLICE_MS.reading);
    this.#serve(ordinary, SLICE_MS.ordinary, ORDINARY_BURST_ITEMS);
    this.#serve(long, SLICE_MS.long);
    this.#serve(events, SLICE_MS.events);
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

  /** Runs at least one item, so that no class can starve another. */
  #serve(
    queue: BoundedQueue<Waiting>,
    sliceMs: number,
    burstItems: number = SLICE_ITEMS_MAX,
  ): void {
    let nowMs = this.#clock.monotonicMs();
    const endMs = nowMs + this.#owedMs + sliceMs;
    for (let items = 0; items < SLICE_ITEMS_MAX; items++) {
      if (items > 0 && nowMs + this.#owedMs >= endMs) return;
      const next = queue.shift();
      if (next === undefined) return;
      this.#waitedMs = nowMs - next.sinceMs;
      if (this.#waitedMs <= WAIT_MS_MAX || queue.length < burstItems) next.work();
      else
        this.#refuse(
          next.work,
          `the request waited ${WAIT_MS_MAX} ms for its turn, which is the limit`,
        );
      nowMs = this.#clock.monotonicMs();
    }
  }

  #refuse(work: Work, limit: string): void {
    this.#refused++;
    work(CaucusError.overloaded(limit, { outcome: "not_applied" }));
  }
}
