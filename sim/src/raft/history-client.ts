/**
 * A client that writes several keys at once, often the same one twice, attaches keys to leases, and
 * reads what the keys were at earlier revisions, on any node. It uses keys of its own. It writes
 * through a session, and repeats a write until it knows the result.
 */
import {
  type Command,
  type CommandResult,
  currentRevision,
  isReadOnly,
  listRecords,
  type Operation,
  type RefusedResult,
  readTransaction,
  revisionProblem,
  type StateReader,
  type Txn,
} from "@caucus/kv";
import type { Dice } from "../kernel/dice.ts";
import { keyText } from "../kernel/state-image.ts";
import type { PastAnswer } from "./checkers/client-checker.ts";
import type { ClientSuite } from "./checkers/client-suite.ts";
import { attempt, attemptOf, type ClientAttempt } from "./client-attempt.ts";
import { keyBytes } from "./client-wire.ts";
import type { RaftCluster } from "./raft-machine.ts";
import { drawTransaction } from "./transaction-draw.ts";

/** What the client wants to know or change. `look`: a transaction that only reads. */
type Wish =
  | { readonly kind: "read"; readonly revision: number; readonly isLocal: boolean }
  | { readonly kind: "look"; readonly command: Txn }
  | { readonly kind: "write"; readonly command: Command; readonly sequence: number };

const KEYS = ["h0", "h1", "h2", "h3"];
const RANGE_END = "h9";
const OPERATIONS_MAX = 4;
const RECORDS_MAX = 100;
const LARGE = 1_100;
/** Number of leases that the clients share. */
const LEASES = 3;
const LEASE_TTL_MS = 60_000;
/** Share of the writes that have the number of the one before. */
const REUSE_RATE = 0.03;
/** Why a write is refused if its session is of no use any more. */
const LOST_SESSION: readonly RefusedResult["reason"][] = ["session-expired", "sequence-gone"];
/** How far back the client reads, in revisions. */
const PAST_REVISIONS = 20;

export class HistoryClient {
  readonly #name: string;
  readonly #world: RaftCluster;
  readonly #dice: Dice;
  readonly #checkers: ClientSuite;
  #session: number | undefined;
  #sequence = 0;
  #values = 0;
  #requests = 0;
  /** Whether a lease was granted in this session. So the cluster has reached state level 3. */
  #hasLeased = false;
  /** The latest revision in any answer so far. */
  #revision = 0;
  #isStopped = false;

  constructor(name: string, world: RaftCluster, dice: Dice, checkers: ClientSuite) {
    this.#name = name;
    this.#world = world;
    this.#dice = dice;
    this.#checkers = checkers;
  }

  run(): void {
    const { pauseMs } = this.#world.options.workload;
    this.#world.scheduler.after(this.#dice.exponential(pauseMs), () => {
      if (!this.#isStopped) this.#send(this.#choose(), this.#nextRequest());
    });
  }

  /** Requests that were sent may still take effect. */
  stop(): void {
    this.#isStopped = true;
  }

  #nextRequest(): string {
    const request = `request ${++this.#requests} of ${this.#name}`;
    this.#checkers.asked(request);
    return request;
  }

  #choose(): Wish {
    const dice = this.#dice;
    if (this.#revision > 0 && dice.chance(this.#world.options.history.readShare)) {
      const revision = dice.between(Math.max(1, this.#revision - PAST_REVISIONS), this.#revision);
      return { kind: "read", revision, isLocal: dice.chance(0.3) };
    }
    if (this.#session === undefined) {
      return { kind: "write", command: { kind: "open-session" }, sequence: 0 };
    }
    if (this.#hasLeased && this.#sequence > 1 && dice.chance(REUSE_RATE)) {
      // The client has forgotten that it has used this number.
      const command = { kind: "put", key: this.#anyKey(), value: this.#newValue() } as const;
      return { kind: "write", command, sequence: this.#sequence };
    }
    const command = this.#chooseCommand();
    if (command.kind === "transact" && isReadOnly(command) && dice.chance(0.5)) {
      return { kind: "look", command };
    }
    return { kind: "write", command, sequence: ++this.#sequence };
  }

  #chooseCommand(): Command {
    const dice = this.#dice;
    const key = this.#anyKey();
    const lease = BigInt(dice.between(1, LEASES));
    switch (dice.integer(11)) {
      case 0:
        return { kind: "delete-range", from: key, to: keyBytes(RANGE_END) };
      case 1:
        return {
          kind: "transaction",
          conditions: [{ kind: dice.chance(0.5) ? "exists" : "not-exists", key: this.#anyKey() }],
          // biome-ignore lint/suspicious/noThenProperty: the name of the branch, as in the command
          then: this.#chooseOperations(),
          otherwise: this.#chooseOperations(),
          returnPrevious: dice.chance(0.5),
        };
      case 2:
        return { kind: "end-lease", lease, expiredGrant: undefined };
      case 3:
      case 4: {
        const ttlMs = dice.chance(0.5) ? LEASE_TTL_MS : undefined;
        const isFree = {
          keys: { key },
          field: "version",
          comparison: "equal",
          operand: 0,
        } as const;
        const conditions = dice.chance(0.3) ? [isFree] : [];
        return { kind: "leased-put", key, value: this.#newValue(), lease, ttlMs, conditions };
      }
      case 5:
      case 6:
      case 7:
        return drawTransaction({
          dice,
          keys: KEYS.map(keyBytes),
          rangeEnd: keyBytes(RANGE_END),
          newValue: () => this.#newValue(),
          revision: Math.max(1, this.#revision - dice.pick([0, 0, 1, PAST_REVISIONS])),
          leases: LEASES,
        });
      default:
        return { kind: "batch", operations: this.#chooseOperations() };
    }
  }

  #chooseOperations(): readonly Operation[] {
    const dice = this.#dice;
    return Array.from({ length: dice.between(1, OPERATIONS_MAX) }, () => {
      const key = this.#anyKey();
      if (dice.chance(0.3)) return { kind: "delete", key };
      return { kind: "put", key, value: this.#newValue() };
    });
  }

  #anyKey(): Uint8Array {
    return keyBytes(this.#dice.pick(KEYS));
  }

  /** Sometimes a large one, which is stored apart from its record. */
  #newValue(): Uint8Array {
    const value = `${this.#name}-${++this.#values}`;
    return keyBytes(this.#dice.chance(0.1) ? value.padEnd(LARGE) : value);
  }

  /** Asks a random node, unless the last one has named the leader. */
  #send(wish: Wish, request: string, leader?: number): void {
    const { machines, options } = this.#world;
    const target = leader ?? this.#dice.between(1, machines.length);
    const { timeoutMs } = options.workload;
    attempt<PastAnswer>(this.#world, this.#dice, {
      target,
      timeoutMs,
      ask: (node, reply) => {
        if (wish.kind === "write") {
          const { command, sequence } = wish;
          const session = this.#session;
          const tag =
            session === undefined ? undefined : { session, sequence, lowestUnanswered: sequence };
          node.write(command, tag, timeoutMs, (outcome) => reply(attemptOf(this.#world, outcome)));
          return;
        }
        if (wish.kind === "look") {
          const look = (): CommandResult => readTransaction(node.state, wish.command);
          node.read(look, timeoutMs, (result) => {
            reply(result === undefined ? { kind: "unknown" } : { kind: "result", result });
          });
          return;
        }
        const look = (): PastAnswer => readPast(node.state, wish.revision);
        if (wish.isLocal) reply({ kind: "read", answer: look() });
        else {
          node.read(look, timeoutMs, (answer) => {
            reply(answer === undefined ? { kind: "unknown" } : { kind: "read", answer });
          });
        }
      },
      done: (outcome) => this.#ended(wish, request, outcome),
    });
  }

  #ended(wish: Wish, request: string, outcome: ClientAttempt<PastAnswer>): void {
    if (outcome.kind === "read" && wish.kind === "read") {
      const { isLocal, revision } = wish;
      this.#world.counters.add("past read");
      if (outcome.answer.problem !== undefined) this.#world.counters.add("past read refused");
      this.#checkers.pastRead({ request, revision, isLocal, answer: outcome.answer });
      this.run();
    } else if (outcome.kind === "result") {
      if (outcome.result !== undefined) this.#answered(wish, request, outcome.result);
      this.run();
    } else if (!this.#isStopped) {
      const pauseMs = this.#dice.uniform(0.2, 1) * this.#world.options.workload.pauseMs;
      const leader = outcome.kind === "not-applied" ? outcome.leader : undefined;
      this.#world.scheduler.after(pauseMs, () => this.#send(wish, request, leader));
    }
  }

  #answered(wish: Wish, request: string, result: CommandResult): void {
    if (wish.kind !== "read" && wish.command.kind === "transact") {
      this.#world.counters.add("transaction answered");
      this.#checkers.transacted(request, wish.command, result);
    }
    if (result.kind === "deferred") return;
    if (result.kind === "refused") {
      if (LOST_SESSION.includes(result.reason)) this.#session = undefined;
      return;
    }
    if (result.kind === "session") {
      this.#session = result.session;
      this.#sequence = 0;
      this.#hasLeased = false;
    } else this.#world.counters.add("several keys written");
    if (result.kind === "lease") this.#hasLeased = true;
    this.#revision = Math.max(this.#revision, result.revision);
    this.#checkers.answeredAt(request, result.revision);
  }
}

function readPast(state: StateReader, revision: number): PastAnswer {
  const latest = currentRevision(state);
  const problem = revisionProblem(state, revision);
  if (problem !== undefined) return { latest, problem, records: new Map() };
  const range = { from: keyBytes(KEYS[0] as string), to: keyBytes(RANGE_END), limit: RECORDS_MAX };
  const { entries } = listRecords(state, { ...range, revision });
  const records = new Map(entries.map(({ key, record }) => [keyText(key), record]));
  return { latest, problem, records };
}
