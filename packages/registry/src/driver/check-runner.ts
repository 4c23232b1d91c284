import type { Check, CheckResult } from "@caucus/kv";
import { CheckState } from "../core/check-state.ts";
import { clipOutput } from "../core/definitions.ts";
import type { Probe, Timers } from "./ports.ts";

/** A probe may wait for so long for its place before it counts as late. */
const SLACK_MS = 2_000;
/** A timer of Node.js fires at once if it is longer. */
const TIMER_MS_MAX: number = 2 ** 31 - 1;

interface RunnerParts {
  readonly probe: Probe;
  readonly timers: Timers;
}

/** Gives one check its time and its probes. The first probe runs at once. */
export class CheckRunner {
  readonly state: CheckState;
  readonly #parts: RunnerParts;
  readonly #changed: () => void;
  #cancelProbe: (() => void) | undefined;
  #cancelDeadline: (() => void) | undefined;
  readonly #stopped = new AbortController();
  /** When the probe that is under way was due. */
  #dueMs: number | undefined;

  constructor(check: Check, parts: RunnerParts, changed: () => void) {
    this.state = new CheckState(check, parts.timers.nowMs());
    this.#parts = parts;
    this.#changed = changed;
    this.#arm();
    if (this.state.isProbed) void this.#probe(parts.timers.random());
  }

  /** V17: whether its probe should have given a result by now, so that its status may be out of date. */
  get isLate(): boolean {
    const nowMs = this.#parts.timers.nowMs();
    return nowMs - (this.#dueMs ?? nowMs) > this.state.check.timeoutMs + SLACK_MS;
  }

  heartbeat({ output, status }: CheckResult): void {
    this.state.heartbeat({ status, output: clipOutput(output) }, this.#parts.timers.nowMs());
    this.#settle();
  }

  stop(): void {
    this.#stopped.abort();
    this.#cancelProbe?.();
    this.#cancelDeadline?.();
  }

  /** `share` of the interval follows. The first is random, so that checks that start together part. */
  async #probe(share: number): Promise<void> {
    const { probe, timers } = this.#parts;
    const { check } = this.state;
    this.#dueMs = timers.nowMs();
    const result = await probe(check, this.#stopped.signal);
    this.#dueMs = undefined;
    if (this.#stopped.signal.aborted) return;
    this.#cancelProbe = timers.after(share * check.intervalMs, () => void this.#probe(1));
    this.state.probed({ ...result, output: clipOutput(result.output) }, timers.nowMs());
    this.#settle();
  }

  #settle(): void {
    this.#arm();
    this.#changed();
  }

  #arm(): void {
    const { timers } = this.#parts;
    this.#cancelDeadline?.();
    const nowMs = timers.nowMs();
    const leftMs = this.state.nextMs(nowMs) - nowMs;
    if (!Number.isFinite(leftMs)) return;
    this.#cancelDeadline = timers.after(
      Math.min(Math.max(0, Math.ceil(leftMs)), TIMER_MS_MAX),
      () => {
        this.state.advance(timers.nowMs());
        this.#settle();
      },
    );
  }
}
