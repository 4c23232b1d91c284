import type { Clock, Logger } from "@caucus/base";
import type { MembershipDecision } from "../../api/kv-service.ts";

/** Maximum number of decisions to keep. The oldest is dropped first. */
const DECISIONS_MAX = 32;

/** N35: logs every membership decision with its reason, and keeps the latest ones. */
export class DecisionLog {
  /** Decisions so far, including dropped ones. */
  count = 0;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #decisions: MembershipDecision[] = [];

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Newest last. */
  get decisions(): readonly MembershipDecision[] {
    return [...this.#decisions];
  }

  record(decision: string, reason: string): void {
    this.#logger.info("changing the membership", { decision, reason });
    this.count += 1;
    this.#decisions.push({ timeMs: this.#clock.wallMs(), decision, reason });
    if (this.#decisions.length > DECISIONS_MAX) this.#decisions.shift();
  }
}
