/** A program that may run only while a lock is held. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { ExitError, systemCode } from "../command/exit-codes.ts";
import type { Environment } from "../config/read-environment.ts";
import { HAS_GROUPS, spawnWatched } from "./watchdog.ts";

const LOOK_EVERY_MS = 20;

export interface Guard {
  /** Aborted when the lock is lost. */
  readonly signal: AbortSignal;
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs: number;
}

/** It gets a process group of its own, so that signals also reach whatever it has started. */
export class GuardedProgram {
  readonly #child: ChildProcess;
  readonly #watchdog: ChildProcess | undefined;

  constructor(argv: readonly string[], env: Environment) {
    const { program, watchdog } = spawnWatched(argv, env);
    this.#child = program;
    this.#watchdog = watchdog;
  }

  /** Returns false if none of its processes is left. Signal 0 only asks that. */
  signal(signal: NodeJS.Signals | 0): boolean {
    const { pid } = this.#child;
    try {
      return pid !== undefined && process.kill(HAS_GROUPS ? -pid : pid, signal);
    } catch {
      return false;
    }
  }

  /** Resolves with its exit code, as a shell would report it. Call this at once. */
  async finished({ graceMs, signal }: Guard): Promise<number> {
    let stopped: Promise<void> | undefined;
    const stop = (): void => {
      stopped = this.#stop(graceMs);
    };
    signal.addEventListener("abort", stop);
    try {
      const [code, killedBy] = (await once(this.#child, "exit")) as [number | null, NodeJS.Signals];
      await stopped;
      return code ?? 128 + constants.signals[killedBy];
    } catch (thrown) {
      const file = JSON.stringify(this.#child.spawnfile);
      throw new ExitError("cannotRun", `${file} can't be started (${systemCode(thrown)})`);
    } finally {
      signal.removeEventListener("abort", stop);
      this.#watchdog?.kill("SIGKILL");
    }
  }

  async #stop(graceMs: number): Promise<void> {
    const endMs = performance.now() + graceMs;
    this.signal("SIGTERM");
    while (this.signal(0) && performance.now() < endMs) await sleep(LOOK_EVERY_MS);
    this.signal("SIGKILL");
  }
}
