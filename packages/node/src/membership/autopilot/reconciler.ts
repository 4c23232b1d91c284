import type { RaftMember } from "../../replica/raft-member.ts";
import type { NodeContext } from "../../runtime/node-context.ts";
import type { AutopilotLimits } from "./autopilot-options.ts";
import type { DecisionLog } from "./decision-log.ts";
import type { LeaderObserver } from "./leader-observer.ts";
import { commitDecision } from "./membership-changes.ts";
import { decideVoters, explainLearner } from "./promoter.ts";

const LOOK_EVERY_MS = 200;

/** Pause after a change that failed, in ms. */
const PAUSE_AFTER_FAILURE_MS = 1_000;

export interface ReconcilerParts extends NodeContext {
  readonly raft: RaftMember;
  readonly observer: Pick<LeaderObserver, "observe">;
  readonly limits: AutopilotLimits;
  readonly decisions: DecisionLog;
}

/** While this node leads, calls `decideVoters` regularly and carries out its decisions. */
export class Reconciler {
  readonly #parts: ReconcilerParts;

  constructor(parts: ReconcilerParts) {
    this.#parts = parts;
  }

  /** Resolves when the node stops. */
  async run(): Promise<void> {
    const { signal, sleep } = this.#parts;
    while (!signal.aborted) {
      await sleep((await this.#step()) ? LOOK_EVERY_MS : PAUSE_AFTER_FAILURE_MS);
    }
  }

  /** Why each learner does not vote; empty if this node does not lead. */
  explainLearners(): readonly string[] {
    const { limits, observer } = this.#parts;
    const state = observer.observe();
    if (state === undefined) return [];
    const { learners, members } = state.configuration;
    return members
      .filter(({ key }) => learners.includes(key))
      .map((member) => explainLearner(state, limits, member));
  }

  /** Returns false if a change failed. */
  async #step(): Promise<boolean> {
    const { limits, observer } = this.#parts;
    const state = observer.observe();
    const found = state === undefined ? undefined : decideVoters(state, limits);
    if (found === undefined) return true;
    return (await commitDecision(this.#parts, found)).kind === "changed";
  }
}
