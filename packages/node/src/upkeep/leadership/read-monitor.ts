import { type MemberKey, memberOf } from "@caucus/raft";
import type { MemberContext, MemberJob } from "../member-job.ts";

const LOOK_EVERY_MS = 500;
/** A shorter stall is over before anybody could act on it. */
const WARN_AFTER_MS = 2_000;

/** N332: says so while this node leads, but can't confirm reads. */
export class ReadMonitor implements MemberJob {
  warning: string | undefined;
  readonly #parts: Pick<MemberContext, "logger" | "raft" | "rest" | "signal">;

  constructor(parts: MemberContext) {
    this.#parts = parts;
  }

  async run(): Promise<void> {
    const { logger, raft, rest, signal } = this.#parts;
    for (; !signal.aborted; await rest(LOOK_EVERY_MS)) {
      const stall = raft.driver.readStall();
      const isLong = stall !== undefined && stall.durationMs >= WARN_AFTER_MS;
      const warning = isLong ? this.#warningOf(stall.awaited) : undefined;
      if (warning === this.warning) continue;
      this.warning = warning;
      if (warning !== undefined) logger.warn(warning);
      else if (raft.driver.view().role === "leader") logger.info("the leader confirms reads again");
    }
  }

  #warningOf(awaited: MemberKey | undefined): string {
    const member = awaited && memberOf(this.#parts.raft.configuration(), awaited);
    const cause = member
      ? `node ${member.label} may have committed a write that no other follower has stored yet`
      : "a majority has not stored the first entry of its term yet";
    return `the leader can't confirm reads or renewals, and leases don't expire, because ${cause}`;
  }
}
