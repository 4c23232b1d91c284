/** Deadlines and cancellation: everything that the client begins ends with a scope. */
import { CaucusError } from "@caucus/base";
import { clock, type Timer } from "./clock.ts";
import { type Moment, msSince } from "./moment.ts";

/** Platforms run a longer timer at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** How soon after a suspension of the machine a time that has passed meanwhile is noticed. */
const LOOK_EVERY_MS = 250;

/** Node.js warns of a signal with more than ten listeners, so all its scopes share one. */
const scopesOf = new WeakMap<AbortSignal, Set<Scope>>();

/** A signal that is aborted with a CaucusError: by a parent, at a deadline, or by `end`. */
export class Scope {
  readonly #controller = new AbortController();
  readonly #parents: readonly AbortSignal[];
  #timer: Timer | undefined;

  constructor(...parents: readonly (AbortSignal | undefined)[]) {
    this.#parents = parents.filter((parent) => parent !== undefined);
    const aborted = this.#parents.find((parent) => parent.aborted);
    if (aborted !== undefined) this.end(abortError(aborted));
    else for (const parent of this.#parents) childrenOf(parent).add(this);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Replaces the deadline, a time of `clock.monotonicMs()`. `Infinity` is none. */
  endAt(deadlineMs: number, reason: () => CaucusError): void {
    clock.cancel(this.#timer);
    if (this.signal.aborted || deadlineMs === Number.POSITIVE_INFINITY) return;
    const leftMs = deadlineMs - clock.monotonicMs();
    if (leftMs <= 0) this.end(reason());
    else
      this.#timer = clock.after(Math.min(leftMs, TIMER_MS_MAX), () =>
        this.endAt(deadlineMs, reason),
      );
  }

  /** Like `endAt`, for a time that also passes while this machine is suspended. */
  endAfter(start: Moment, durationMs: number, reason: () => CaucusError): void {
    clock.cancel(this.#timer);
    if (this.signal.aborted) return;
    const leftMs = durationMs - msSince(start);
    const look = (): void => this.endAfter(start, durationMs, reason);
    if (leftMs <= 0) this.end(reason());
    else this.#timer = clock.after(Math.min(leftMs, LOOK_EVERY_MS), look);
  }

  /** Only the first reason counts. */
  end(reason: CaucusError = CLOSED): void {
    this.detach();
    this.#controller.abort(reason);
  }

  /** Frees the timer and the parents without aborting, once the work is done. */
  detach(): void {
    clock.cancel(this.#timer);
    for (const parent of this.#parents) scopesOf.get(parent)?.delete(this);
  }
}

/** The reason of a scope that its owner has ended. */
export const CLOSED: CaucusError = new CaucusError("aborted", "it was closed");

function childrenOf(parent: AbortSignal): Set<Scope> {
  const known = scopesOf.get(parent);
  if (known !== undefined) return known;
  const scopes = new Set<Scope>();
  scopesOf.set(parent, scopes);
  const endAll = (): void => {
    for (const scope of scopes) scope.end(abortError(parent));
  };
  parent.addEventListener("abort", endAll, { once: true });
  return scopes;
}

/** The error of a call whose signal is aborted. That of a lost lock stays `lock_lost`. */
export function abortError({ reason }: AbortSignal): CaucusError {
  if (reason instanceof CaucusError) return reason;
  return new CaucusError("aborted", "the call was aborted", { cause: reason });
}

/** Resolves after any time, or as soon as the signal is aborted. */
export async function pause(durationMs: number, signal?: AbortSignal): Promise<void> {
  const scope = new Scope(signal);
  scope.endAt(clock.monotonicMs() + durationMs, () => CLOSED);
  await ended(scope);
}

/** Like `pause`, for a time that also passes while this machine is suspended. */
export async function pauseFrom(
  start: Moment,
  durationMs: number,
  signal: AbortSignal,
): Promise<void> {
  const scope = new Scope(signal);
  scope.endAfter(start, durationMs, () => CLOSED);
  await ended(scope);
}

async function ended(scope: Scope): Promise<void> {
  if (scope.signal.aborted) return;
  await new Promise((resolve) => scope.signal.addEventListener("abort", resolve));
}
