import type { LogIndex, MemberKey } from "@caucus/raft";
import type { RaftChecker } from "../checkers/raft-checker.ts";
import type { LastingFaults } from "./lasting-faults.ts";
import { FAILURES, type LastingNode, type LastingWorld } from "./lasting-world.ts";

interface Announcement {
  readonly to: MemberKey;
  readonly index: LogIndex;
  /** Whether the other voter was silent or kept up at that time. */
  readonly wasAllowed: boolean;
}

/**
 * Recognises the one case in which docs/guarantees.md lets reads stop beside a majority: an entry was rightly
 * announced to a follower, which has failed before anybody else stored it. It judges by the messages and the true
 * contents of the disks, and not by what the leader believes.
 */
export class StallException {
  readonly #world: LastingWorld;
  readonly #leader: LastingNode;
  readonly #heardMs = new Map<MemberKey, number>();
  readonly #commits: { readonly index: LogIndex; readonly atMs: number }[];
  readonly #announcements: Announcement[] = [];

  constructor(world: LastingWorld, leader: LastingNode) {
    const { nowMs } = world.scheduler;
    this.#world = world;
    this.#leader = leader;
    this.#commits = [{ index: leader.status.commitIndex, atMs: nowMs }];
    for (const key of leader.status.configuration.voters) this.#heardMs.set(key, nowMs);
  }

  get observer(): RaftChecker {
    const { scheduler } = this.#world;
    return {
      received: (node, { from, kind }) => {
        const isReply = kind === "append-reply" || kind === "heartbeat-reply";
        if (node === this.#leader && isReply) this.#heardMs.set(from, scheduler.nowMs);
      },
      stepped: (node, before, { commitIndex: index }) => {
        if (node === this.#leader && index > before.commitIndex)
          this.#commits.push({ index, atMs: scheduler.nowMs });
      },
      sent: (node, message) => {
        if (node !== this.#leader || message.kind !== "announce") return;
        const { index, to } = message;
        this.#announcements.push({ to, index, wasAllowed: this.#mayAnnounceTo(to) });
      },
    };
  }

  applies(faults: LastingFaults): boolean {
    const { commitIndex } = this.#leader.status;
    const open = this.#announcements.filter(({ index }) => index > commitIndex);
    const hasFailed = ({ to }: Announcement): boolean =>
      FAILURES.some((failure) => failure === faults.faultOf(to));
    return open.some(hasFailed) && open.filter(hasFailed).every(({ wasAllowed }) => wasAllowed);
  }

  #mayAnnounceTo(to: MemberKey): boolean {
    const { electionTimeoutMs, machines, scheduler } = this.#world;
    const thenMs = scheduler.nowMs - electionTimeoutMs;
    const committed = this.#commits.findLast(({ atMs }) => atMs <= thenMs)?.index ?? 0;
    return this.#leader.status.configuration.voters.every((key) => {
      if (key === to || key === this.#leader.key) return true;
      const stored = machines.find((machine) => machine.key === key)?.disk.durable.log.lastIndex;
      return (this.#heardMs.get(key) ?? 0) <= thenMs || (stored ?? 0) >= committed;
    });
  }
}
