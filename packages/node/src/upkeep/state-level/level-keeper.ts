import { readLevelReports, readStateLevel } from "@caucus/kv";
import { type MemberContext, submitAsMember } from "../member-job.ts";
import { holdWarning, reportedLevel } from "./level-hold.ts";
import { decideLevel, type LevelView } from "./level-rules.ts";

const LOOK_EVERY_MS = 500;

/** Regularly reports the state level that this node knows. While leading, also raises the level. */
export class LevelKeeper {
  readonly #parts: MemberContext;
  /**
   * The level that this leader has proposed. New members must know it even before it is applied.
   */
  #proposed = 0;

  constructor(parts: MemberContext) {
    this.#parts = parts;
  }

  /** Resolves when the node stops. */
  async run(): Promise<void> {
    const { raft, rest, signal, sleep } = this.#parts;
    if (this.warning !== undefined) this.#parts.logger.warn(this.warning);
    while (!signal.aborted) {
      const command = raft.leader() === undefined ? undefined : decideLevel(this.#view());
      if (command !== undefined) await this.#propose(command);
      await (command === undefined ? rest : sleep)(LOOK_EVERY_MS);
    }
  }

  get warning(): string | undefined {
    return holdWarning(this.#parts);
  }

  /** The level that a new member must know. */
  get needed(): number {
    return Math.max(readStateLevel(this.#parts.state), this.#proposed);
  }

  /** If the command fails, the next look tries again. */
  async #propose(command: NonNullable<ReturnType<typeof decideLevel>>): Promise<void> {
    const { logger } = this.#parts;
    // Do not forward a command that raises the level: only the leader knows that
    // the command names all members.
    const forward = command.kind === "report-state-level";
    if (!forward) this.#proposed = command.level;
    const outcome = await submitAsMember(this.#parts, command, forward);
    if (outcome.kind === "applied" && outcome.result.kind === "done") {
      const done = forward ? "reported the state level of this node" : "raised the state level";
      logger.info(done, { stateLevel: command.level });
    }
    const isOpen = outcome.kind === "failed" && outcome.error.outcome === "unknown";
    if (!isOpen) this.#proposed = 0;
  }

  #view(): LevelView {
    const { raft, self, state } = this.#parts;
    return {
      self: self.key,
      isLeader: raft.driver.view().role === "leader",
      known: reportedLevel(this.#parts),
      level: readStateLevel(state),
      reports: readLevelReports(state),
      configuration: raft.configuration(),
    };
  }
}
