/** Nodes around one state, in virtual time. The simulator has several members, and faults at random. */
import assert from "node:assert/strict";
import { setImmediate as turn } from "node:timers/promises";
import { CaucusError, silentLogger } from "@caucus/base";
import {
  applyEnvelope,
  type Command,
  encodeEnvelope,
  type Pairs,
  PendingState,
  type Registration,
  type RegistryCommand,
  readFeedPage,
  readOldestRemoval,
  readRegistryHead,
  STATE_LEVEL,
} from "@caucus/kv";
import type { Rumour } from "../src/core/presence/suspicions.ts";
import type { DeclaredScript } from "../src/driver/own-checks.ts";
import type { ClusterLink, Probe, Timers } from "../src/driver/ports.ts";
import { Registry } from "../src/driver/registry.ts";

export class SmallWorld {
  readonly state: PendingState = new PendingState({ get: () => undefined, scan: () => [] });
  readonly rumours: Map<string, Rumour> = new Map();
  /** The nodes that reach no member. */
  readonly cutOff: Set<string> = new Set();
  readonly leader: Registry;
  readonly timers: Timers;
  /** What the nodes have logged as warnings. */
  readonly warned: string[] = [];
  probe: Probe = async () => ({ status: "passing", output: "" });
  declaredScript: DeclaredScript = () => undefined;
  /** Runs before each write at a node that the state level allows, and may fail it. */
  beforeWrite: (node: string, command: RegistryCommand, by: "node" | "client") => void = () => {};
  /** How long a page takes to reach a node's copy. */
  feedDelayMs = 0;
  /** The cluster's date when the world began. */
  dateMs = 1e12;
  term = 1;
  entries = 0;
  #nowMs = 0;
  #due: { atMs: number; run: () => void }[] = [];
  #waiting: (() => void)[] = [];
  #hear: (nodes: readonly string[]) => void = () => {};
  #sessions = 0;
  readonly #level: number;

  constructor(level: number = 11) {
    this.#level = level;
    for (const kind of ["report-state-level", "raise-state-level"] as const) {
      this.write({ kind, level, members: ["a"] });
    }
    this.timers = {
      nowMs: () => this.#nowMs,
      random: () => 0.5,
      after: (ms, run) => {
        const timer = { atMs: this.#nowMs + ms, run };
        this.#due.push(timer);
        return () => {
          this.#due = this.#due.filter((each) => each !== timer);
        };
      },
    };
    this.leader = this.start("leader");
  }

  write(command: Command): number {
    const stamps = { dateMs: this.dateMs + Math.floor(this.#nowMs) };
    const outcome = applyEnvelope(
      this.state,
      encodeEnvelope({ command, session: undefined, ...stamps }),
    );
    if (outcome.kind === "applied" && outcome.result.kind === "refused")
      throw new CaucusError("invalid_argument", outcome.result.message);
    assert.ok(
      outcome.kind === "applied" && outcome.result.kind === "done",
      JSON.stringify(outcome),
    );
    this.entries++;
    for (const wake of this.#waiting.splice(0)) wake();
    return outcome.result.count;
  }

  start(
    name: string,
    declared: readonly Registration[] = [],
    meta: Pairs = [],
    address = "10.0.0.1",
  ): Registry {
    this.rumours.set(name, { name, state: "live", failing: "" });
    const leadership = {
      ...{
        term: () => this.term,
        stateLevel: () => this.#level,
        dateMs: () => this.dateMs + this.#nowMs,
      },
      oldestRemoval: () => readOldestRemoval(this.state),
      write: async (command: Command) => this.write(command),
      onRenewals: (hear: (nodes: readonly string[]) => void) => {
        this.#hear = hear;
      },
    };
    return new Registry({
      definition: {
        name,
        address,
        meta,
        gossipName: name,
        session: `${++this.#sessions}`,
      },
      ...{
        declared: () => declared,
        link: this.#link(name),
        timers: this.timers,
        logger: { ...silentLogger, warn: (message) => void this.warned.push(message) },
      },
      leadership: name === "leader" ? leadership : undefined,
      probe: (check, signal) => this.probe(check, signal),
      declaredScript: (id, checkId) => this.declaredScript(id, checkId),
      witness: {
        rumours: () => [...this.rumours.values()],
        tell: (failing) => this.rumours.set(name, { name, state: "live", failing }),
      },
    });
  }

  /** What a client with all rights can do at the node. */
  writes(node: Registry): ReturnType<Registry["writes"]> {
    const { write } = this.#link(node.nodeName, "client");
    return node.writes({ require: async () => {}, rights: async () => () => true, write });
  }

  gossip(name: string, state: Rumour["state"]): void {
    this.rumours.set(name, { name, state, failing: "" });
  }

  async pass(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    for (await turn(); this.#nowMs <= endMs; await turn()) {
      const atMs = Math.min(...this.#due.map((timer) => timer.atMs));
      if (atMs > endMs) break;
      this.#nowMs = Math.max(this.#nowMs, atMs);
      const due = this.#due.filter((timer) => timer.atMs === atMs);
      this.#due = this.#due.filter((timer) => timer.atMs !== atMs);
      for (const { run } of due) run();
    }
    this.#nowMs = endMs;
  }

  /** Time passes, and no timer fires. */
  stall(ms: number): void {
    this.#nowMs += ms;
  }

  /** Lets a little time pass while the call is under way. */
  async finish<Result>(call: Promise<Result>): Promise<Result> {
    call.catch(() => {});
    await this.pass(1);
    return await call;
  }

  #link(name: string, by: "node" | "client" = "node"): ClusterLink {
    const reach = (): number => {
      if (this.cutOff.has(name)) throw new CaucusError("unavailable", "no member");
      return readRegistryHead(this.state).index;
    };
    return {
      read: async ({ cursor }) => {
        if (cursor.index === reach() && cursor.from === undefined) {
          await new Promise<void>((resolve) => this.#waiting.push(resolve));
        }
        reach();
        const page = readFeedPage(this.state, cursor);
        assert.ok(page !== undefined);
        if (this.feedDelayMs > 0)
          await new Promise<void>((resolve) => this.timers.after(this.feedDelayMs, resolve));
        return { cluster: "c", page };
      },
      write: async (command) => {
        reach();
        if (command.kind === "restore-node" && this.#level < STATE_LEVEL.recordedRemovals)
          throw new CaucusError("conflict", "it needs a higher level", { reason: "state_level" });
        this.beforeWrite(name, command, by);
        return this.write(command);
      },
      latestIndex: async () => reach(),
      renew: async (node) => {
        const index = reach();
        if (node !== undefined) this.#hear([node]);
        return index;
      },
    };
  }
}
