/**
 * A client that contends for one lock and writes with its token. It is careless, like a process that
 * was paused: it goes on using tokens whose claims have ended, and withdraws claims late.
 */
import type { ClaimResult, Command } from "@caucus/kv";
import type { Dice } from "../kernel/dice.ts";
import { attempt, attemptOf } from "./client-attempt.ts";
import { keyBytes } from "./client-wire.ts";
import type { RaftCluster } from "./raft-machine.ts";

const lock = keyBytes("lock");
const GUARDED_KEY = keyBytes("guarded");
/** Above those of the other clients. */
const LEASES_BEGIN = 100;

export class LockClient {
  readonly #lease: bigint;
  readonly #world: RaftCluster;
  readonly #dice: Dice;
  #hasLease = false;
  #claim: ClaimResult | undefined;
  #leader: number | undefined;
  #writes = 0;
  #isStopped = false;

  constructor(id: number, world: RaftCluster, dice: Dice) {
    this.#lease = BigInt(LEASES_BEGIN + id);
    this.#world = world;
    this.#dice = dice;
  }

  run(): void {
    const { pauseMs } = this.#world.options.workload;
    this.#world.scheduler.after(this.#dice.exponential(2 * pauseMs), () => {
      if (!this.#isStopped) this.#send(this.#choose());
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #choose(): Command {
    const lease = this.#lease;
    if (!this.#hasLease) return { kind: "grant-lease", lease, ttlMs: 60_000 };
    const value = keyBytes(`${lease}-${++this.#writes}`);
    if (this.#claim === undefined || this.#dice.chance(0.2)) {
      return { kind: "acquire-lock", lock, lease, value, mayWait: this.#dice.chance(0.8) };
    }
    const { token } = this.#claim;
    if (this.#dice.chance(0.5)) {
      return { kind: "fenced", lock, token, command: { kind: "put", key: GUARDED_KEY, value } };
    }
    return this.#dice.pick<Command>([
      { kind: "confirm-claim", lock, token, lease },
      { kind: "withdraw-claim", lock, token, lease, attempt: this.#claim.attempt },
      { kind: "release-lock", lock, token, lease },
      { kind: "proclaim", lock, token, value },
      { kind: "end-lease", lease, expiredGrant: undefined },
    ]);
  }

  #send(command: Command): void {
    const { counters, machines, options } = this.#world;
    const { timeoutMs } = options.workload;
    const target = this.#leader ?? this.#dice.between(1, machines.length);
    attempt<never>(this.#world, this.#dice, {
      ...{ target, timeoutMs },
      ask: (node, reply) => {
        node.write(command, undefined, timeoutMs, (outcome) =>
          reply(attemptOf(this.#world, outcome)),
        );
      },
      done: (outcome) => {
        this.run();
        this.#leader = outcome.kind === "not-applied" ? outcome.leader : undefined;
        if (outcome.kind !== "result" || outcome.result === undefined) return;
        const { result } = outcome;
        const reason = result.kind === "refused" ? result.reason : undefined;
        this.#leader = target;
        this.#hasLease = reason !== "lease-not-found" && reason !== "state-level";
        if (result.kind === "claim") this.#claim = result;
        if (command.kind === "fenced") counters.add(reason ? "write fenced out" : "fenced write");
      },
    });
  }
}
