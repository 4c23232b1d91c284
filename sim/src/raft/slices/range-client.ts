/**
 * A client that deletes ranges in slices, and works on their keys meanwhile. It also plays the node that receives its
 * commands: it sends a deferred one again, with a count if that is asked for. The reference judges the answers.
 */
import { finishSteps } from "@caucus/base";
import {
  type Command,
  type CommandResult,
  estimateDeletion,
  type KeyRange,
  mayBeSliced,
  readSpaceUse,
  readStateLevel,
  type SessionTag,
  SpaceMeter,
  STATE_LEVEL,
  THRESHOLDS,
} from "@caucus/kv";
import { Dice } from "../../kernel/dice.ts";
import { attempt, attemptOf, type ClientAttempt } from "../client-attempt.ts";
import type { RaftCluster } from "../raft-machine.ts";
import type { RaftProcess, Stamps } from "../raft-process.ts";
import { RangeDraw } from "./range-draw.ts";
import { deferralOf } from "./sliced-state.ts";

/** Above those of the other clients. */
const LEASES_BEGIN = 200;
/** Chance that the client gives up a command that has no final answer yet. */
const GIVE_UP_RATE = 0.6;
/** Chance that a deletion meets a limit of disk space, and the bytes that are then left. */
const LIMIT_RATE = 0.25;
const LEFT_BYTES = [1, 1_500, 1_000_000];

interface Request {
  readonly command: Command;
  readonly tag: SessionTag | undefined;
  /** Undefined if the disks have plenty of room. */
  readonly leftBytes: number | undefined;
  /** The range that must be counted first. */
  uncounted?: KeyRange;
}

export class RangeClient {
  readonly #world: RaftCluster;
  readonly #dice: Dice;
  readonly #draw: RangeDraw;
  #session: number | undefined;
  #sequence = 0;
  #leader: number | undefined;
  #isStopped = false;

  /** No two clients of a run may have the same `id`. */
  constructor(id: number, world: RaftCluster) {
    this.#world = world;
    const dice = new Dice(world.options.seed, `range client ${id}`);
    this.#dice = dice;
    const lease = BigInt(LEASES_BEGIN + id);
    this.#draw = new RangeDraw({ dice, lease, ttlMs: 60_000, writesCheckpoints: true });
  }

  run(): void {
    this.#later(() => this.#send(this.#choose()));
  }

  stop(): void {
    this.#isStopped = true;
  }

  #later(act: () => void): void {
    const { options, scheduler } = this.#world;
    scheduler.after(this.#dice.exponential(options.workload.pauseMs), () => {
      if (!this.#isStopped) act();
    });
  }

  #choose(): Request {
    const dice = this.#dice;
    const session = this.#session;
    if (session === undefined)
      return { command: { kind: "open-session" }, tag: undefined, leftBytes: undefined };
    const command = this.#draw.next();
    const sequence = ++this.#sequence;
    const hasTag = command.kind !== "checkpoint-leases" && dice.chance(0.6);
    const tag = hasTag ? { session, sequence, lowestUnanswered: sequence } : undefined;
    const isLimited = mayBeSliced(command) && dice.chance(LIMIT_RATE);
    return { command, tag, leftBytes: isLimited ? dice.pick(LEFT_BYTES) : undefined };
  }

  #send(request: Request): void {
    const { machines, options } = this.#world;
    const { timeoutMs } = options.workload;
    const target = this.#leader ?? this.#dice.between(1, machines.length);
    attempt<never>(this.#world, this.#dice, {
      target,
      timeoutMs,
      ask: (node, reply) => {
        const { command, tag } = request;
        const stamps = stampsOf(node, request);
        node.write(command, tag, timeoutMs, (end) => reply(attemptOf(this.#world, end)), stamps);
      },
      done: (outcome) => this.#ended(request, target, outcome),
    });
  }

  #ended(request: Request, target: number, outcome: ClientAttempt<never>): void {
    this.#leader = outcome.kind === "not-applied" ? outcome.leader : undefined;
    const result = outcome.kind === "result" ? outcome.result : undefined;
    if (result !== undefined) this.#leader = target;
    const deferral = deferralOf(result);
    if (result !== undefined && deferral === undefined) this.#answered(request.command, result);
    if (deferral?.cause === "uncounted") request.uncounted = deferral.keys;
    const mayHaveRun = outcome.kind === "unknown" || deferral?.cause === "begun";
    const isFinal = result !== undefined && deferral === undefined;
    const mayRepeat = !isFinal && (!mayHaveRun || request.tag !== undefined);
    const givesUp = deferral?.cause !== "uncounted" && this.#dice.chance(GIVE_UP_RATE);
    if (mayRepeat && !givesUp) this.#later(() => this.#send(request));
    else this.run();
  }

  #answered(command: Command, result: CommandResult): void {
    this.#draw.answered(command, result);
    if (result.kind === "session") [this.#session, this.#sequence] = [result.session, 0];
    if (result.kind === "refused" && result.reason === "session-expired") this.#session = undefined;
  }
}

function stampsOf({ state }: RaftProcess, { command, leftBytes, uncounted }: Request): Stamps {
  if (!mayBeSliced(command) || readStateLevel(state) < STATE_LEVEL.slicedDeletions) return {};
  const meter = new SpaceMeter(Infinity, true);
  if (uncounted)
    finishSteps(estimateDeletion(state, { kind: "delete-range", ...uncounted }, meter));
  const slicing = { keysMax: THRESHOLDS.unslicedKeysMax, countedBytes: uncounted && meter.bytes };
  if (leftBytes === undefined) return { slicing };
  const copyingBytesMax = readSpaceUse(state).spentBytes + leftBytes;
  // With the least room, puts are refused too, and the history may give way (K151).
  return { slicing, copyingBytesMax, ...(leftBytes === 1 && { compactingBytesMax: 2 ** 40 }) };
}
