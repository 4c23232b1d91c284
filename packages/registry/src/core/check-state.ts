/** What the owning node knows about one check, and what it wants the cluster to record. */
import { CHECK_STATUSES, type Check, type CheckResult, type CheckStatus } from "@caucus/kv";
import { argsOf, checkTypeOf } from "./script-checks.ts";

/** V2: a check that gets worse so often within this time flaps. That is five flips. */
const WORSENINGS_MAX = 3;
const FLAP_WINDOW_MS = 60_000;
/** For this long, a check that flaps must stay better before that is recorded. */
const CALM_MS = 30_000;

const NEVER: number = Number.POSITIVE_INFINITY;

const NO_COMMAND = "the files of its node have no command for this check";

export interface ProbeResult extends CheckResult {
  /** The status counts at once, however many results in a row the check waits for. */
  readonly skipsThresholds?: boolean;
}

export class CheckState {
  readonly check: Check;
  #live: CheckResult;
  #wanted: CheckResult;
  #successes = 0;
  #failures = 0;
  /** When the live status last changed. */
  #sinceMs: number;
  #expiresAtMs: number;
  #worsenedAtMs: readonly number[] = [];
  #isFlapping = false;

  /** Goes on from the recorded result, with a full time to live. */
  constructor(check: Check, nowMs: number) {
    this.check = check;
    this.#live = { status: check.status, output: check.output };
    this.#wanted = this.#live;
    this.#sinceMs = nowMs;
    this.#expiresAtMs = this.isProbed ? NEVER : nowMs + check.intervalMs;
  }

  /** V34: a script check without a local command is not, and expires like a TTL. */
  get isProbed(): boolean {
    return this.check.type !== "ttl" || argsOf(this.check) !== undefined;
  }

  get live(): CheckResult {
    return this.#live;
  }

  /** Never better than `live`. */
  get wanted(): CheckResult {
    return this.#wanted;
  }

  /** Whether it has been critical for so long that its instance must go. */
  isOverdue(nowMs: number): boolean {
    return nowMs >= this.#removalAtMs();
  }

  /** When `advance` next has something to do, or the check becomes overdue; may be infinite. */
  nextMs(nowMs: number): number {
    const calmAtMs = this.#wanted === this.#live ? NEVER : this.#sinceMs + CALM_MS;
    return Math.min(
      this.#expiresAtMs,
      calmAtMs,
      this.isOverdue(nowMs) ? NEVER : this.#removalAtMs(),
    );
  }

  heartbeat(result: CheckResult, nowMs: number): void {
    this.#expiresAtMs = nowMs + this.check.intervalMs;
    this.#set(result, nowMs);
  }

  probed({ output, skipsThresholds, status }: ProbeResult, nowMs: number): void {
    const { failuresToFail, failuresToWarn, successesToPass } = this.check;
    const hasFailed = status === "critical";
    this.#successes = hasFailed ? 0 : this.#successes + 1;
    this.#failures = hasFailed ? this.#failures + 1 : 0;
    const before = this.#live.status;
    const warns = failuresToWarn > 0 && this.#failures >= failuresToWarn && before === "passing";
    const counts = hasFailed
      ? this.#failures >= failuresToFail
      : this.#successes >= successesToPass;
    this.#set(
      { status: counts || skipsThresholds ? status : warns ? "warning" : before, output },
      nowMs,
    );
  }

  advance(nowMs: number): void {
    const hasExpired = nowMs >= this.#expiresAtMs;
    if (hasExpired) this.#expiresAtMs = NEVER;
    const output = checkTypeOf(this.check) === "script" ? NO_COMMAND : "TTL expired";
    this.#set(hasExpired ? { status: "critical", output } : this.#live, nowMs);
  }

  #set(result: CheckResult, nowMs: number): void {
    if (result.status !== this.#live.status) this.#sinceMs = nowMs;
    if (isWorse(result.status, this.#live.status)) {
      const recent = this.#worsenedAtMs.filter((atMs) => nowMs - atMs < FLAP_WINDOW_MS);
      this.#worsenedAtMs = [...recent, nowMs].slice(-WORSENINGS_MAX);
      this.#isFlapping ||= this.#worsenedAtMs.length === WORSENINGS_MAX;
    }
    if (nowMs >= this.#sinceMs + CALM_MS) this.#isFlapping = false;
    this.#live = result;
    if (!this.#isFlapping || !isWorse(this.#wanted.status, result.status)) this.#wanted = result;
  }

  #removalAtMs(): number {
    const { removeAfterMs } = this.check;
    return removeAfterMs > 0 && this.#live.status === "critical"
      ? this.#sinceMs + removeAfterMs
      : NEVER;
  }
}

function isWorse(status: CheckStatus, than: CheckStatus): boolean {
  return CHECK_STATUSES.indexOf(status) > CHECK_STATUSES.indexOf(than);
}
