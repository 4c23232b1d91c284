/** A program whose processes end with this one, or with the lock that it holds. */
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { type Environment, ExitError, systemCode } from "@caucus/cli-base";
import {
  type JobProcess,
  killAfter,
  signalJob,
  spawnWatched,
  type Watched,
} from "@caucus/cli-base/process";
import { leftoverWork } from "./leftover-work.ts";

/** How often the processes are looked for while they are being stopped, and the lease at other times. */
const LOOK_EVERY_MS = 20;
const LOOK_AT_LEASE_MS = 100;

/** Leftover processes are named after this time, in which a daemon has usually detached itself. */
const NAME_AFTER_MS = 500;
const LOOK_AT_LEFTOVERS_MS = 250;

/** How long killed processes get to vanish. One that waits for a disk may never do so. */
const VANISH_MS_MAX = 1_000;

/** The share of the time to live that the grace may take. Until then, renewals can still succeed. */
const GRACE_SHARE_MAX = 1 / 4;

export const ENDING_SIGNALS: readonly NodeJS.Signals[] = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"];
/** Ctrl+Z must not stop the renewals while the command runs on. */
export const OTHER_SIGNALS: readonly NodeJS.Signals[] = [
  "SIGUSR1",
  "SIGUSR2",
  "SIGWINCH",
  "SIGTSTP",
];

export interface Guard {
  /** Aborted when the lock is lost. */
  readonly signal: AbortSignal;
  /** For how long nobody else can get the lock, even if no renewal succeeds. May be infinite. */
  readonly remainingMs: () => number;
  readonly ttlMs: number;
  /** The time between SIGTERM and SIGKILL, as far as the lease lasts. */
  readonly graceMs: number;
  /** If this is given, the job lasts until the processes that the program leaves behind have ended. */
  readonly onLeftovers?: (processes: readonly JobProcess[]) => void;
}

/** It gets a session of its own, so that signals also reach whatever it has started. */
export class GuardedProgram {
  readonly #watched: Watched;
  #endingSignal: NodeJS.Signals | undefined;
  #stopped: Promise<void> | undefined;
  #isOverdue = false;
  /** When the timer outside this process kills the job, as a time of `performance.now()`. */
  #timerAtMs = Number.NEGATIVE_INFINITY;
  #cancelTimer: () => void = () => {};

  /** `input` is the descriptor of its standard input. Default: that of this process. */
  constructor(argv: readonly string[], env: Environment, input: number | "inherit" = "inherit") {
    this.#watched = spawnWatched(argv, env, [input, "inherit", "inherit"]);
  }

  /** Returns false if none of its processes is left. Signal 0 only asks that. */
  signal(signal: NodeJS.Signals | 0): boolean {
    const { pid } = this.#watched.program;
    // That would stop a process group such as that of `timeout`, and nothing would continue it.
    if (signal === "SIGTSTP") return true;
    return pid !== undefined && signalJob(pid, signal);
  }

  /** Passes on a signal that asks it to end. Once it has, the rest of its job is ended too. */
  askToEnd(signal: NodeJS.Signals): void {
    this.#endingSignal = signal;
    this.signal(signal);
  }

  /**
   * Resolves with its exit code, as a shell would report it. Call this at once.
   * @throws CaucusError `lock_lost` if it was stopped because the lease was about to end
   */
  async finished(guard: Guard): Promise<number> {
    const stop = (): void => {
      this.#stopped ??= this.#stop(guard);
    };
    const look = (): void => {
      const remainingMs = guard.remainingMs();
      this.#moveTimer(remainingMs, guard);
      if (remainingMs > Math.min(guard.graceMs, guard.ttlMs * GRACE_SHARE_MAX)) return;
      this.#isOverdue ||= this.#stopped === undefined;
      stop();
    };
    guard.signal.addEventListener("abort", stop);
    const looking = setInterval(look, Math.min(LOOK_AT_LEASE_MS, guard.ttlMs / 20));
    try {
      look();
      const [code, signal] = await this.#exit();
      const killedBy = signal ?? (await this.#outlastLeftovers(guard));
      // If this process has hung, the timer may be what ended the job.
      look();
      if (killedBy !== undefined || this.#endingSignal !== undefined) stop();
      await this.#stopped;
      if (!this.#isOverdue) return killedBy ? 128 + constants.signals[killedBy] : Number(code);
      const message = "the lock could not be renewed in time, so the command was stopped";
      throw new CaucusError("lock_lost", message);
    } finally {
      clearInterval(looking);
      guard.signal.removeEventListener("abort", stop);
      this.#cancelTimer();
      this.#watched.watchdog?.kill("SIGKILL");
    }
  }

  async #exit(): Promise<[code: number | null, killedBy: NodeJS.Signals | null]> {
    const { program } = this.#watched;
    try {
      return (await once(program, "exit")) as [number | null, NodeJS.Signals | null];
    } catch (thrown) {
      const file = JSON.stringify(program.spawnfile);
      throw new ExitError("cannotRun", `${file} can't be started (${systemCode(thrown)})`);
    }
  }

  /** Resolves with the signal that has cut their work short, if any. */
  async #outlastLeftovers({ onLeftovers }: Guard): Promise<NodeJS.Signals | undefined> {
    const { pid } = this.#watched.program;
    if (onLeftovers === undefined || pid === undefined || this.#endingSignal) return undefined;
    const nameAtMs = performance.now() + NAME_AFTER_MS;
    let isNamed = false;
    while (this.#stopped === undefined && this.#endingSignal === undefined) {
      const left = leftoverWork(pid);
      // One look can miss a process that starts another and ends.
      if (left.length === 0 && leftoverWork(pid).length === 0) return undefined;
      if (!isNamed && left.length > 0 && performance.now() >= nameAtMs) {
        isNamed = true;
        onLeftovers(left);
      }
      await sleep(isNamed ? LOOK_AT_LEFTOVERS_MS : LOOK_EVERY_MS);
    }
    return this.#endingSignal;
  }

  /** A renewal moves the end by a third of the time to live. Smaller differences are those of clocks. */
  #moveTimer(remainingMs: number, { ttlMs }: Guard): void {
    if (remainingMs === Number.POSITIVE_INFINITY) return;
    const atMs = performance.now() + remainingMs;
    if (remainingMs === 0 || Math.abs(atMs - this.#timerAtMs) < ttlMs / 100) return;
    const cancelOld = this.#cancelTimer;
    this.#timerAtMs = atMs;
    this.#cancelTimer = killAfter(this.#watched, remainingMs);
    cancelOld();
  }

  async #stop({ graceMs, remainingMs }: Guard): Promise<void> {
    const endMs = performance.now() + graceMs;
    this.signal("SIGTERM");
    await this.#whileAnyIsLeft(0, () => Math.min(endMs - performance.now(), remainingMs()));
    const goneMs = performance.now() + VANISH_MS_MAX;
    // Repeated, since a process group may have begun while the others were killed.
    await this.#whileAnyIsLeft("SIGKILL", () => goneMs - performance.now());
  }

  async #whileAnyIsLeft(signal: NodeJS.Signals | 0, leftMs: () => number): Promise<void> {
    for (let ms = leftMs(); this.signal(signal) && ms > 0; ms = leftMs())
      await sleep(Math.min(ms, LOOK_EVERY_MS));
  }
}
