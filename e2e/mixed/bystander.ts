/** A client that stays with one API of one node, and notes each broken rule. It causes no disturbance. */
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { type Api, type Connection, PREFIX, TTL_SECONDS } from "./apis.ts";
import { HELD_UP_MS_MAX, hadOutage, type Scene } from "./scene.ts";

const PAUSE_MS = 400;
const LOOPS = 5;

export interface Post {
  readonly name: string;
  readonly node: string;
  readonly api: Api;
  readonly at: Connection;
}

export class Bystander {
  readonly #scene: Scene;
  readonly #post: Post;
  readonly #signal: AbortSignal;
  /** Undefined once a compaction has ended the watch. */
  #seen: Set<string> | undefined = new Set();
  /** The last call of each kind that must go on. */
  readonly #promisedCalls = new Map<string, Promise<unknown>>();
  #writes = 0;
  #lastKey = "";

  constructor(scene: Scene, post: Post, signal: AbortSignal) {
    this.#scene = scene;
    this.#post = post;
    this.#signal = signal;
  }

  /** Resolves once it holds its lock and its watch is open. It then works until the signal is aborted. */
  async start(revision: number): Promise<void> {
    const { api, at, name } = this.#post;
    await eventually(`${name} writes`, () => this.#write());
    const lease = await eventually(`${name} has a lease`, () => api.grant(at));
    await eventually(`${name} has its lock`, () => api.tryLock(at, lease, name));
    // One socket for each loop below. The rules are for connected clients, and a burst delays handshakes.
    await eventually(`${name} is connected`, () =>
      Promise.all(Array.from({ length: LOOPS }, () => api.renew(at, lease))),
    );
    void this.#watch(revision);
    void this.#repeat(() => this.#write());
    void this.#repeat(() => this.#read());
    void this.#repeat(() => api.get(at, this.#lastKey, true), "local read");
    void this.#repeat(async (succeededMs) => {
      if (!(await api.renew(at, lease)) && performance.now() < succeededMs + TTL_SECONDS * 1_000)
        this.#note("its lease has ended early");
    }, "renewal");
    await eventually(`${name} has an event`, () => Boolean(this.#seen?.size));
  }

  /** Call this after the disturbances. */
  async finish(): Promise<void> {
    const { api, at, name } = this.#post;
    await eventually(`${name} can write again`, () => this.#write(), 60_000);
    const due = [...this.#scene.acknowledged];
    await eventually(`${name} has all events`, () =>
      due.every((key) => this.#seen?.has(key) ?? true),
    );
    await eventually(`a rival of ${name} gets an answer`, async () => {
      if (await api.tryLock(at, await api.grant(at), name)) this.#note("a rival has got its lock");
    });
    // A call that is still held up would otherwise be aborted unnoticed.
    await Promise.all(this.#promisedCalls.values());
  }

  async #write(): Promise<void> {
    const { api, at, name } = this.#post;
    const key = `${PREFIX}${name}-${this.#writes++}`;
    await api.put(at, key);
    this.#lastKey = key;
    this.#scene.acknowledged.push(key);
  }

  async #read(): Promise<void> {
    const { api, at } = this.#post;
    const key = this.#scene.acknowledged.at(-1) as string;
    if ((await api.get(at, key)) !== key) this.#note("a read has missed an acknowledged write");
  }

  /** `promised` names a call that must go on, except in an outage. Others may fail or wait. */
  async #repeat(call: (succeededMs: number) => Promise<unknown>, promised?: string): Promise<void> {
    const { burst, heldUpRounds = 0 } = this.#scene;
    const calls = `${this.#post.name}: ${promised}`;
    if (promised) burst.served.set(calls, 0);
    let gapBeganMs = this.#scene.clock.nowMs();
    let gapBeganRounds = burst.rounds;
    for (let succeededMs = performance.now(); !this.#signal.aborted; await sleep(PAUSE_MS)) {
      const sinceMs = succeededMs;
      const sentRounds = burst.rounds;
      const outcome = call(succeededMs).then(() => undefined, String);
      if (promised) this.#promisedCalls.set(promised, outcome);
      const failure = await outcome;
      const gapMs = this.#scene.clock.nowMs() - gapBeganMs;
      const gapRounds = burst.rounds - gapBeganRounds;
      if (failure === undefined) {
        succeededMs = performance.now();
        gapBeganMs += gapMs;
        gapBeganRounds = burst.rounds;
        if (promised) burst.served.set(calls, sentRounds);
      }
      if (!promised || hadOutage(this.#scene, sinceMs)) continue;
      this.#scene.longestGapMs = Math.max(this.#scene.longestGapMs, gapMs);
      this.#scene.longestGapRounds = Math.max(this.#scene.longestGapRounds, gapRounds);
      const isBurstAsSlow = burst.untilMs >= sinceMs && gapRounds < heldUpRounds;
      if (gapMs > HELD_UP_MS_MAX && !isBurstAsSlow)
        this.#note(`a ${promised} was held up: ${failure ?? "it was answered late"}`);
    }
  }

  async #watch(after: number): Promise<void> {
    const { api, at, node } = this.#post;
    for (
      let last = after, isResumed = false;
      this.#seen && !this.#signal.aborted;
      isResumed = true
    ) {
      let why = "the stream was closed";
      try {
        for await (const [key, revision] of api.watch(at, last)) {
          if (revision <= last || this.#seen.has(key))
            this.#note("its watch has repeated an event");
          this.#seen.add(key);
          last = revision;
        }
      } catch (thrown) {
        why = String(thrown);
      }
      const isCompacted = why.includes("compact");
      const hasCause = isCompacted
        ? isResumed || this.#wasSnapshotSent()
        : hadOutage(this.#scene, performance.now(), node);
      if (!hasCause) this.#note(`its watch has ended without a cause: ${why}`);
      if (isCompacted) this.#seen = undefined;
      await sleep(PAUSE_MS);
    }
  }

  #wasSnapshotSent(): boolean {
    return this.#scene.cluster.members.nodes.some(({ output }) =>
      /sending a snapshot/.test(output),
    );
  }

  #note(violation: string): void {
    if (!this.#signal.aborted) this.#scene.violations.add(`${this.#post.name}: ${violation}`);
  }
}
