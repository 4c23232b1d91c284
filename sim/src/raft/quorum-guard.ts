/**
 * Decides which disks may be lost for good. Raft survives only the loss of a minority, so a nemesis
 * that destroys a majority proves nothing. Every configuration that is in force, or may still come
 * into force, counts: the last committed one, and all that a leader has appended after it.
 */
import { type Configuration, isJoint, type LogIndex, type MemberKey } from "@caucus/raft";
import { decodeConfiguration } from "@caucus/raft/internal";
import type { Counters } from "../kernel/counters.ts";
import type { RaftChecker } from "./checkers/raft-checker.ts";
import { hasMajority } from "./majority.ts";
import type { RaftCounterName } from "./raft-floors.ts";

interface Candidate {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

export class QuorumGuard {
  readonly isIntact: (key: MemberKey) => boolean;
  readonly #counters: Counters<RaftCounterName>;
  #candidates: Candidate[] = [];
  #committed: Candidate | undefined;
  #committedIndex = 0;

  constructor(isIntact: (key: MemberKey) => boolean, counters: Counters<RaftCounterName>) {
    this.isIntact = isIntact;
    this.#counters = counters;
  }

  /** The last committed configuration. */
  get configuration(): Configuration | undefined {
    return this.#committed?.configuration;
  }

  /** Keeps the candidates up to date, without checking anything. */
  get observer(): RaftChecker {
    return {
      // The first node to append a configuration is a leader, and still leads when the event ends.
      stepped: (_node, before, after) => {
        if (after.role !== "leader" || after.configurationIndex <= before.configurationIndex)
          return;
        const { configurationIndex: index, configuration } = after;
        this.#candidates.push({ index, configuration });
      },
      committed: (_node, { entry, first }) => {
        if (!first) return;
        this.#committedIndex = entry.index;
        if (entry.kind !== "configuration") return;
        const configuration = decodeConfiguration(entry.data);
        if (isJoint(configuration)) this.#counters.add("joint change");
        this.#committed = { index: entry.index, configuration };
        this.#candidates = this.#candidates.filter(({ index }) => index > entry.index);
      },
    };
  }

  /** Whether the cluster survives if this disk never comes back. */
  mayLose(lost: MemberKey): boolean {
    const remains = (key: MemberKey): boolean => key !== lost && this.isIntact(key);
    return this.voterSets()?.every((voters) => hasMajority(voters, remains)) === true;
  }

  /** The voters of each configuration that counts. Undefined while the first may be on one disk only. */
  voterSets(): readonly (readonly MemberKey[])[] | undefined {
    if (this.#committed === undefined || this.#committedIndex < 2) return undefined;
    const all = [this.#committed, ...this.#candidates];
    return all.flatMap(({ configuration }) => [configuration.voters, configuration.outgoing]);
  }

  /** Whether a majority of these voters have intact disks. */
  hasQuorum(voters: readonly MemberKey[]): boolean {
    return voters.length > 0 && hasMajority(voters, this.isIntact);
  }
}
