/**
 * N65: what runs in a turn of the event loop, and in which order.
 *
 * 1. Node.js runs timers and reads sockets. Work that they bring begins at once while its class has time left.
 * 2. Work that has had to wait runs class by class, in the order of `CLASSES`, each for its slice.
 * 3. The step `log`: Raft takes the turn's proposals as one batch, and a follower forwards its writes.
 * 4. The step `flush`: each gRPC connection writes all that the turn has given it.
 *
 * Promises settle between these, so a request that begins in a turn is proposed in it, and one that Raft
 * answers is sent in it. The steps are not rationed, so Raft comes in time however much clients send.
 *
 * Raft and gossip are also libraries, and so keep their own limits for a long entry (R43) and for datagrams (G25).
 */
import { CaucusError } from "./caucus-error.ts";
import type { Clock } from "./clock.ts";
import { FairQueue, type WorkOwner } from "./fair-queue.ts";

type ChargedClass = "members" | "relays" | "frames" | "handshakes" | "sending";
type RequestClass = "watching" | "connecting" | "reading" | "ordinary" | "waking" | "arriving";
export type WorkClass = ChargedClass | RequestClass | "values" | "events" | "long";

interface ClassRules {
  /** Its time in a turn, in ms. Work that has begun always finishes. */
  readonly ms: number;
  /**
   * The slice grows up to this with the length of the last turn. A put needs several turns, so they must be
   * short. But a fixed short slice would starve lists and watches on a node whose turns are full of other work.
   */
  readonly msMax?: number;
  /** Its cost arises where no clock can follow it, so its work estimates that, and calls `charge`. */
  readonly isCharged?: boolean;
  /** It has only what the class before it has left of its slice. */
  readonly takesRest?: boolean;
  /** Default: `ITEMS_MAX`. */
  readonly itemsMax?: number;
}

/** The classes of work, in their order. Each has a part of every turn, so none can starve another. */
const CLASSES: Readonly<Record<WorkClass, ClassRules>> = {
  /** Frames of gRPC between members, and from a member to an agent. */
  members: { ms: 4, isCharged: true },
  /** Frames from agents. */
  relays: { ms: 4, isCharged: true },
  /** All other frames, such as those of etcd's clients, and DNS over TCP. */
  frames: { ms: 4, isCharged: true },
  /** Steps of TLS handshakes. */
  handshakes: { ms: 16, isCharged: true },
  /** Writing long responses to their sockets. */
  sending: { ms: 1, msMax: 4, isCharged: true },
  /** Health checks and metrics. The classes after this one rest while connections arrive. */
  watching: { ms: 5 },
  /** New connections. */
  connecting: { ms: 5 },
  /** What clients send in large pieces. */
  reading: { ms: 2 },
  /** Most requests, once they have begun. It is the longest slice, since a write costs less in a larger batch. */
  ordinary: { ms: 20 },
  /** H183: waits that go on. They come in crowds, so a write must overtake those that the last one has woken. */
  waking: { ms: 20, takesRest: true, itemsMax: 64 },
  /** The first step of a request. */
  arriving: { ms: 20, takesRest: true },
  /** Reading one large value. */
  values: { ms: 5 },
  /** Telling watches what has changed. */
  events: { ms: 0.2, msMax: 5 },
  /** Replies with many records, and large bodies. */
  long: { ms: 0.2, msMax: 5 },
};

/** The steps that end a turn. */
export type TurnStep = "log" | "flush";

/** The share of the last turn's time to which a slice with `msMax` grows. */
const GROWN_SHARE: number = 1 / 4;

/** Items of one class in a turn. The time limit alone would miss follow-up work, such as parsing a write. */
const ITEMS_MAX = 200;

/**
 * Number of `watching` items per turn that begin as soon as they arrive. A health check is two of
 * them, its connection and its request. If each waited for the next slice, the check would wait for
 * the work of several turns.
 */
const WATCHING_AT_ONCE = 20;

/** A charge of up to this many ms stays for the next turn, so that a small frame plans none. */
const CARRIED_MS_MAX: number = 1 / 4;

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

/** The event loop, as a scheduler needs it. */
export interface EventLoop extends Pick<Clock, "monotonicMs"> {
  /** Calls `turn` once, when Node.js has read its sockets. */
  defer(turn: Work): void;
  /** Calls `next` once pending promises have settled, and before any socket is read. Default: at once. */
  settle?(next: Work): void;
}

interface Waiting {
  readonly work: Work;
  readonly sinceMs: number;
  readonly owner: WorkOwner | undefined;
}

/** One class of work, and what it has had of this turn. */
interface Lane extends Required<ClassRules> {
  readonly queue: FairQueue<Waiting>;
  items: number;
  chargedMs: number;
}

function newLane(rules: ClassRules): Lane {
  const { ms, msMax = ms, isCharged = false, takesRest = false } = rules;
  const { itemsMax = isCharged ? Number.POSITIVE_INFINITY : ITEMS_MAX } = rules;
  // Addresses take turns, and so do the connections of each. All work without an owner is one client.
  const ofClient = (): FairQueue<Waiting> => new FairQueue(({ owner }) => owner?.connection);
  const queue = new FairQueue<Waiting>(({ owner }) => owner?.client, ofClient);
  return { ms, msMax, isCharged, takesRest, itemsMax, queue, items: 0, chargedMs: 0 };
}

/** Shares one event loop. N66: it refuses nothing, so those who bring work limit how much of it can wait. */
export class Scheduler {
  readonly #loop: EventLoop;
  readonly #lanes = Object.fromEntries(
    Object.entries(CLASSES).map(([name, rules]) => [name, newLane(rules)]),
  ) as Readonly<Record<WorkClass, Lane>>;
  readonly #inOrder: readonly Lane[] = Object.values(this.#lanes);
  readonly #steps: Record<TurnStep, Work[]> = { log: [], flush: [] };
  /** Whether a turn is deferred, or under way. */
  #isPlanned = false;
  /** Whether a class has had time or got work since the slices last began. If not, a turn has only its steps. */
  #isUsed = false;
  #queued = 0;
  /** Whether the last turn found work that had waited. */
  #hasServed = false;
  #isConnecting = false;
  #isResting = false;
  #restMs = 0;
  #restBeganMs: number = Number.NEGATIVE_INFINITY;
  #turnedMs: number = Number.NEGATIVE_INFINITY;
  /** When the slices began. While they have not, no time is left in them. */
  #beganMs: number = Number.NEGATIVE_INFINITY;
  /** Estimated time, in ms, still needed to build the replies to this turn's reads. */
  #owedMs = 0;
  #waitedMs = 0;
  #grownMs = 0;

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  /** How long the work that is being called has waited for its turn, in ms. Outside of that call, 0. */
  get waitedMs(): number {
    return this.#waitedMs;
  }

  /** The steps of requests that wait for their turn. */
  get waiting(): number {
    const apart = this.#inOrder.filter((lane) => lane.isCharged || lane === this.#lanes.waking);
    return apart.reduce((left, { queue }) => left - queue.length, this.#queued);
  }

  /** For how long one piece of long work or of events should run now, in ms. */
  get bulkMs(): number {
    return this.sliceMs("long");
  }

  sliceMs(of: WorkClass): number {
    return this.#sliceOf(this.#lanes[of]);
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

  /** Like `run`, for a step of a request. */
  runFor(owner: WorkOwner | undefined, of: WorkClass, work: Work): void {
    const lane = this.#lanes[of];
    const nowMs = this.#use();
    if (lane.queue.length > 0 || !this.#mayBegin(lane, nowMs)) {
      this.#enqueue(lane, { work, sinceMs: nowMs, owner });
      return;
    }
    lane.items++;
    this.#waitedMs = 0;
    work();
  }

  /** Like `run`, but never within this call. */
  later(of: WorkClass, work: Work): void {
    this.#enqueue(this.#lanes[of], { work, sinceMs: this.#use(), owner: undefined });
  }

  /** Resolves with the result of `work`, or rejects with its error. */
  call<T>(of: WorkClass, work: () => T): Promise<T> {
    return this.callFor(undefined, of, work);
  }

  /** Like `call`, for a step of a request. */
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

  /** Calls `work` once, at the next such step. If that is under way, it is the one of the next turn. */
  at(step: TurnStep, work: Work): void {
    this.#steps[step].push(work);
    this.#plan();
  }

  /**
   * Call from work after which this many bytes are sent or parsed, so that its turn ends sooner.
   */
  owe(bytes: number): void {
    this.#owedMs += bytes / BYTES_PER_MS;
  }

  /** Counts the estimated time of work. */
  charge(of: ChargedClass, ms: number): void {
    const lane = this.#lanes[of];
    lane.chargedMs += ms;
    if (lane.chargedMs > CARRIED_MS_MAX && !this.#isUsed) this.#use();
  }

  /** Whether the class has time left in this turn. */
  hasTime(of: ChargedClass): boolean {
    return this.#lanes[of].chargedMs < this.sliceMs(of);
  }

  #sliceOf({ ms, msMax }: Lane): number {
    return Math.min(Math.max(this.#grownMs, ms), msMax);
  }

  #mayBegin(lane: Lane, nowMs: number): boolean {
    if (lane === this.#lanes.watching) return lane.items < WATCHING_AT_ONCE;
    const usedMs = lane.isCharged ? lane.chargedMs : nowMs - this.#beganMs + this.#owedMs;
    return usedMs < this.#sliceOf(lane) && lane.items < lane.itemsMax;
  }

  #enqueue(lane: Lane, waiting: Waiting): void {
    lane.queue.push(waiting);
    this.#queued++;
  }

  /** The slices last from their first use until the next turn. Returns the time. */
  #use(): number {
    const nowMs = this.#loop.monotonicMs();
    if (this.#isUsed) return nowMs;
    if (!this.#isConnecting) this.#begin(nowMs);
    this.#isUsed = true;
    this.#plan();
    return nowMs;
  }

  #begin(nowMs: number): void {
    this.#beganMs = nowMs;
    this.#owedMs = 0;
  }

  #plan(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    this.#loop.defer(this.#turn);
  }

  readonly #turn = (): void => {
    this.#hasServed = this.#queued > 0;
    try {
      if (this.#isUsed) this.#runSlices();
    } finally {
      this.#goOn(this.#hasServed, this.#log);
    }
  };

  readonly #log = (): void => {
    const due = this.#steps.log.splice(0);
    try {
      for (const work of due) work();
    } finally {
      this.#goOn(due.length > 0, this.#flush);
    }
  };

  readonly #flush = (): void => {
    const { flush, log } = this.#steps;
    try {
      for (const work of flush.splice(0)) work();
    } finally {
      // What the steps have begun at once needs no further turn, only to end its slices.
      if (this.#isUsed && !this.#hasServed && this.#queued === 0) this.#runSlices();
      this.#isPlanned = false;
      if (this.#isUsed || log.length + flush.length > 0) this.#plan();
    }
  };

  /** The turn also goes on after an error, since other nodes of the process may depend on it. */
  #goOn(hasWorked: boolean, next: Work): void {
    if (hasWorked && this.#loop.settle !== undefined) this.#loop.settle(next);
    else next();
  }

  #runSlices(): void {
    const nowMs = this.#loop.monotonicMs();
    this.#grownMs = GROWN_SHARE * (nowMs - this.#beganMs);
    this.#beganMs = Number.NEGATIVE_INFINITY;
    for (const lane of this.#inOrder) {
      lane.items = 0;
      lane.chargedMs = 0;
    }
    this.#isUsed = this.#queued > 0;
    if (!this.#isUsed) return;
    this.#owedMs = 0;
    let leftMs = 0;
    for (const lane of this.#inOrder) {
      leftMs = this.#serve(lane, lane.takesRest ? leftMs : this.#sliceOf(lane));
      if (lane === this.#lanes.watching && this.#rests(nowMs)) return;
    }
  }

  /** Measures this turn, and says whether client work rests in it. If not, the slices begin. */
  #rests(nowMs: number): boolean {
    const turnMs = nowMs - this.#turnedMs;
    this.#turnedMs = nowMs;
    if (!this.#isResting) {
      this.#restBeganMs = nowMs;
      this.#restMs = Math.min(this.#restMs + turnMs, REST_MS_MAX);
    } else if (nowMs - this.#restBeganMs >= REST_LIMIT_MS) this.#restMs = 0;
    else this.#restMs -= Math.min(turnMs, REST_TURN_MS_MAX);
    this.#isResting = this.#restMs > 0 && this.#isConnecting && this.#queued > 0;
    this.#isConnecting = false;
    if (!this.#isResting) this.#begin(nowMs);
    return this.#isResting;
  }

  /** Runs at least one item, and no more than were waiting. Returns the rest of the slice. */
  #serve(lane: Lane, sliceMs: number): number {
    const count = Math.min(lane.queue.length, lane.itemsMax);
    if (count === 0) return sliceMs;
    let nowMs = this.#loop.monotonicMs();
    const fromMs = nowMs + this.#owedMs;
    let usedMs = 0;
    for (let items = 0; items < count && (items === 0 || usedMs < sliceMs); items++) {
      const { sinceMs, work } = lane.queue.shift() as Waiting;
      this.#queued--;
      lane.items++;
      this.#waitedMs = nowMs - sinceMs;
      work();
      nowMs = this.#loop.monotonicMs();
      usedMs = lane.isCharged ? lane.chargedMs : nowMs + this.#owedMs - fromMs;
    }
    this.#waitedMs = 0;
    return sliceMs - usedMs;
  }
}
