/** What a feature is, and what its steps work with. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { inFlight, times } from "../etcd-client/checked-calls.ts";
import { processorMicros } from "../systems/process-usage.ts";
import type { Cluster, Shape } from "./clusters.ts";
import type { Ability, Driver, Endpoint } from "./drivers/driver.ts";
import type { Draw, Input } from "./input.ts";
import type { Way } from "./interfaces.ts";
import { KEYS_START, KeySet } from "./key-set.ts";

/** Consul's limits for a transaction are 64 operations and 512 KiB. */
const BATCH = { keysMax: 64, bytesMax: 300_000 };
const QUIET = { ms: 20, coresMax: 0.3, waitMsMax: 2_000 };

export interface Feature {
  readonly name: string;
  /** The features of one shape share their cluster. */
  readonly shape: Shape;
  /** Typical sizes, around which each run draws its own, unless they are `pinned`. */
  readonly inputs: Readonly<Partial<Record<"small" | "large" | "pinned", Partial<Input>>>>;
  /** Default: all that can do a step. */
  readonly interfaces?: readonly string[];
  prepare?(trial: Trial<never>): Promise<unknown>;
  /** Each is a row. They run in order, on the same keys. */
  readonly steps: Readonly<Record<string, Step>>;
}

export interface Step {
  readonly needs: readonly Ability[];
  /** Calls `trial.time` once, and throws if an answer is wrong. */
  run(trial: Trial<Ability>): Promise<unknown>;
}

export function step<Needed extends Ability>(
  needs: readonly Needed[],
  run: (trial: Trial<Needed>) => Promise<unknown>,
): Step {
  return { needs, run };
}

export interface Timing {
  readonly ms: number;
  /** Processor time meanwhile. Linux only. */
  readonly serversMs: number;
  readonly generatorMs: number;
}

/** One feature with one input, through one interface of one cluster. */
export class Trial<Needed extends Ability> {
  readonly input: Input;
  /** Each step has its own. */
  draw: Draw;
  readonly keys: KeySet;
  readonly cluster: Cluster;
  readonly #way: Way;
  #clients: Driver[] = [];
  #checks: (() => unknown)[] = [];
  #timing: Timing | undefined;

  constructor(name: string, input: Input, draw: Draw, cluster: Cluster, way: Way) {
    this.input = input;
    this.draw = draw;
    this.keys = new KeySet(name, input.keys > 1 ? input.keys : input.calls, input, draw);
    this.cluster = cluster;
    this.#way = way;
  }

  /** Each step gets new clients, and so ends the watches of the one before. */
  async measure({ run }: Step, draw: Draw): Promise<Timing> {
    this.draw = draw;
    const { endpoints } = this.cluster;
    const connect = (at: number): Driver =>
      new this.#way.Driver(endpoints[at % endpoints.length] as Endpoint) as Driver;
    [this.#clients, this.#checks] = [times(this.input.clients, connect), []];
    // Some drivers connect only at their first call, which would then take longer than their peer's.
    if (this.can("get") && !this.#way.isCommand)
      await Promise.all(this.#clients.map((client) => client.get(KEYS_START)));
    await run(this as unknown as Trial<Ability>);
    const timing = this.#timing ?? assert.fail("the step has timed nothing");
    this.#timing = undefined;
    return timing;
  }

  close(): void {
    for (const client of this.#clients.splice(0)) client.close();
  }

  /** The clients are spread over the members, and the first is at the leader. */
  client(at = 0): Pick<Driver, Needed> {
    return this.#clients[at % this.#clients.length] as Driver;
  }

  can(ability: Ability): boolean {
    return ability in this.#way.Driver.prototype;
  }

  /** Call `at` is made by `client(at)`, which waits for each answer. */
  async spread(
    calls: number,
    call: (client: Pick<Driver, Needed>, at: number) => Promise<unknown>,
  ): Promise<void> {
    const { clients } = this.input;
    const loop = async (first: number): Promise<void> => {
      const client = this.client(first);
      for (let at = first; at < calls; at += clients) await call(client, at);
    };
    await Promise.all(times(clients, loop));
  }

  /** Puts off a check until the clock has stopped, since it would take a core from the servers. */
  later(check: () => unknown): void {
    this.#checks.push(check);
  }

  async time(work: () => Promise<unknown>): Promise<void> {
    await this.settle();
    const [serversBeforeMs, ownBefore] = [this.#serversMs(), process.cpuUsage()];
    const beganMs = performance.now();
    await work();
    const [ms, { user, system }] = [performance.now() - beganMs, process.cpuUsage(ownBefore)];
    const generatorMs = (user + system) / 1_000;
    this.#timing = { ms, serversMs: this.#serversMs() - serversBeforeMs, generatorMs };
    for (const check of this.#checks.splice(0)) await check();
  }

  /** Waits until the servers have nothing left to do. */
  async settle(): Promise<void> {
    const endMs = performance.now() + QUIET.waitMsMax;
    for (let [usedMs, atMs] = [this.#serversMs(), performance.now()]; atMs < endMs; ) {
      const [usedBeforeMs, beforeMs] = [usedMs, atMs];
      await sleep(QUIET.ms);
      [usedMs, atMs] = [this.#serversMs(), performance.now()];
      if (usedMs - usedBeforeMs <= QUIET.coresMax * (atMs - beforeMs)) return;
    }
  }

  /** Writes the first keys, or all, in transactions. */
  fill(
    keys: number = this.keys.length,
    by: Pick<Driver, "transact"> = this.cluster.keeper,
    lease?: string,
  ): Promise<void> {
    const size = Math.min(BATCH.keysMax, Math.ceil(BATCH.bytesMax / this.input.bytes));
    return inFlight(8, Math.ceil(keys / size), (batch) => {
      const numbers = times(Math.min(size, keys - batch * size), (at) => batch * size + at);
      return this.keys.write(numbers, (puts) => by.transact({ puts, lease }));
    });
  }

  /** Reads the store through another client, to see that the writes have happened. */
  async checkStored(keys: number = this.keys.length): Promise<void> {
    const [now, found] = [this.keys.now(), await this.cluster.keeper.export(this.keys.prefix)];
    this.keys.check(found(), [now, now], 0, keys);
  }

  /** The current revision, for an interface that can read the past. */
  async revision(): Promise<number> {
    return (await this.cluster.keeper.revision?.()) ?? assert.fail("the system has no history");
  }

  #serversMs(): number {
    return this.cluster.nodes.reduce((sum, { pid }) => sum + processorMicros(pid), 0) / 1_000;
  }
}
