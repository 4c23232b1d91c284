import { CaucusError } from "@caucus/base";
import {
  type MembershipPolicy,
  readMembershipPolicy,
  type SetMembershipPolicy,
  validateCommand,
} from "@caucus/kv";
import { type MemberContext, submitAsMember } from "../../upkeep/member-job.ts";

export type PolicyStoreParts = Pick<MemberContext, "clock" | "state" | "writes">;

/** Reads and changes the policy for automatic membership, which is part of the replicated state. */
export class PolicyStore {
  readonly #parts: PolicyStoreParts;
  /**
   * Changes in progress. `undo` holds the labels to readmit if the change is certainly not made.
   */
  readonly #requests = new Set<{
    readonly labels: readonly number[];
    readonly undo: Set<number>;
  }>();

  constructor(parts: PolicyStoreParts) {
    this.#parts = parts;
  }

  /** The policy as applied on this node. */
  get current(): MembershipPolicy {
    return readMembershipPolicy(this.#parts.state);
  }

  /**
   * Runs a membership change for an operator, on the leader. Pauses the labels first, so that
   * autopilot leaves them alone. If the change was certainly not made, undoes the pause, unless
   * another change needs it too.
   * @throws CaucusError
   */
  async pausing<Result>(labels: readonly number[], change: () => Promise<Result>): Promise<Result> {
    const { paused } = this.current;
    const request = { labels, undo: new Set(labels.filter((label) => !paused.includes(label))) };
    this.#requests.add(request);
    try {
      // Do this even if all labels are paused already: another request may be about to readmit
      // them.
      if (labels.length > 0) await this.change({ pause: labels });
      const result = await change();
      for (const other of this.#requests) for (const label of labels) other.undo.delete(label);
      return result;
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      this.#requests.delete(request);
      const readmit = [...request.undo].filter((label) => !this.#isPassedOn(label));
      // If this node no longer leads, it can't undo the pause. A label that stays paused does no
      // harm.
      if (error.outcome === "not_applied" && readmit.length > 0) {
        await this.change({ readmit }).catch(() => {});
      }
      throw error;
    } finally {
      this.#requests.delete(request);
    }
  }

  /**
   * If another change of the same label is in progress, leaves it to that change to undo the pause.
   * Returns whether there is one.
   */
  #isPassedOn(label: number): boolean {
    const other = [...this.#requests].find(({ labels }) => labels.includes(label));
    other?.undo.add(label);
    return other !== undefined;
  }

  /** Resolves to the policy after the change. Leader only. @throws CaucusError with `outcome` */
  async change(wanted: Partial<SetMembershipPolicy>): Promise<MembershipPolicy> {
    const { automatic, pause = [], readmit = [] } = wanted;
    const command = { kind: "set-membership-policy", automatic, pause, readmit } as const;
    const problem = validateCommand(command);
    if (problem !== undefined) {
      throw new CaucusError("invalid_argument", problem, { outcome: "not_applied" });
    }
    const outcome = await submitAsMember(this.#parts, command);
    if (outcome.kind === "failed") throw outcome.error;
    return this.current;
  }
}
