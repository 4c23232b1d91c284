import {
  AS_MEMBER,
  encodeCommand,
  type PointReader,
  readLevelReports,
  readStateLevel,
} from "@caucus/kv";
import type { MemberContext } from "../member-job.ts";
import { decideLevel, type LevelView } from "./level-rules.ts";

const LOOK_EVERY_MS = 500;
const WRITE_TIMEOUT_MS = 5_000;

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
    const { signal, sleep } = this.#parts;
    while (!signal.aborted) {
      await this.#step();
      await sleep(LOOK_EVERY_MS);
    }
  }

  /** The level that a new member must know. */
  get needed(): number {
    return Math.max(readStateLevel(this.#parts.state), this.#proposed);
  }

  /** Proposes a command if one is needed. If it fails, the next step tries again. */
  #step(): Promise<void> {
    const { clock, logger, raft, writes } = this.#parts;
    const command = raft.leader() === undefined ? undefined : decideLevel(this.#view());
    if (command === undefined) return Promise.resolve();
    const data = encodeCommand(command);
    const deadlineMs = clock.monotonicMs() + WRITE_TIMEOUT_MS;
    // Do not forward a command that raises the level: only the leader knows that
    // the command names all members.
    const forward = command.kind === "report-state-level";
    if (!forward) this.#proposed = command.level;
    return new Promise((resolve) => {
      writes.submit({ data, principal: AS_MEMBER, deadlineMs, forward }, (outcome) => {
        if (outcome.kind === "applied" && outcome.result.kind === "done") {
          logger.info(
            forward ? "reported the state level that this build knows" : "raised the state level",
            { stateLevel: command.level },
          );
        }
        const isOpen = outcome.kind === "failed" && outcome.error.outcome === "unknown";
        if (!isOpen) this.#proposed = 0;
        resolve();
      });
    });
  }

  #view(): LevelView {
    const { raft, self, stateLevel } = this.#parts;
    const state: PointReader = this.#parts.state;
    return {
      self: self.key,
      isLeader: raft.driver.view().role === "leader",
      known: stateLevel,
      level: readStateLevel(state),
      reports: readLevelReports(state),
      configuration: raft.configuration(),
    };
  }
}
