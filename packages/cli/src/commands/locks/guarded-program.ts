/** A program that may run only while a lock is held. */
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { type Environment, ExitError, systemCode } from "@caucus/cli-base/internal";
import {
  killAfter,
  signalGroup,
  spawnWatched,
  type Watched,
} from "@caucus/cli-base/internal/process";

/** How often the processes are looked for while they are being stopped, and the lease at other times. */
const LOOK_EVERY_MS = 20;
const LOOK_AT_LEASE_MS = 100;

/** How long killed processes get to vanish. Zombies that nobody collects never do. */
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
}

/** It gets a process group of its own, so that signals also reach whatever it has started. */
export class GuardedProgram {
  readonly #watched: Watched;
  #isAskedToEnd = false;
  #stopped: Promise<void> | undefined;
  #isOverdue = false;
  /** When the timer outside this process kills the group, as a time of `performance.now()`. */
  #timerAtMs = Number.NEGATIVE_INFINITY;
  #cancelTimer: () => void = () => {};

  constructor(argv: readonly string[], env: Environment) {
    this.#watched = spawnWatched(argv, env);
  }

  /** Returns false if none of its processes is left. Signal 0 only asks that. */
  signal(signal: NodeJS.Signals | 0): boolean {
    const { pid } = this.#watched.program;
    return pid !== undefined && signalGroup(pid, signal);
  }

  /** Passes on a signal that asks it to end. Once it has, the rest of its group is ended too. */
  askToEnd(signal: NodeJS.Signals): void {
    this.#isAskedToEnd = true;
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
      const [code, killedBy] = await this.#exit();
      if (code === null || this.#isAskedToEnd) stop();
      await this.#stopped;
      if (!this.#isOverdue) return code ?? 128 + constants.signals[killedBy];
      const message = "the lock could not be renewed in time, so the command was stopped";
      throw new CaucusError("lock_lost", message);
    } finally {
      clearInterval(looking);
      guard.signal.removeEventListener("abort", stop);
      this.#cancelTimer();
      this.#watched.watchdog?.kill("SIGKILL");
    }
  }

  async #exit(): Promise<[code: number | null, killedBy: NodeJS.Signals]> {
    const { program } = this.#watched;
    try {
      return (await once(program, "exit")) as [number | null, NodeJS.Signals];
    } catch (thrown) {
      const file = JSON.stringify(program.spawnfile);
      throw new ExitError("cannotRun", `${file} can't be started (${systemCode(thrown)})`);
    }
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
    await this.#whileAnyIsLeft(() => Math.min(endMs - performance.now(), remainingMs()));
    this.signal("SIGKILL");
    const goneMs = performance.now() + VANISH_MS_MAX;
    await this.#whileAnyIsLeft(() => goneMs - performance.now());
  }

  async #whileAnyIsLeft(leftMs: () => number): Promise<void> {
    for (let ms = leftMs(); this.signal(0) && ms > 0; ms = leftMs())
      await sleep(Math.min(ms, LOOK_EVERY_MS));
  }
}
