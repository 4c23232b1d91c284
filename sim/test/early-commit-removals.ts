/**
 * What happens to sim/model/early-commits.pml without each of its conditions, and which mutants take
 * the same condition out of the real code.
 */
import { fileURLToPath } from "node:url";

export const MODEL: string = fileURLToPath(
  new URL("../model/early-commits.pml", import.meta.url),
);

export type Property =
  | "commitsAgree"
  | "leadersAreComplete"
  | "readsAreFresh"
  | "readsAreCommitted";

export type Removal =
  | { readonly kind: "mutated"; readonly violates: Property; readonly mutants: readonly string[] }
  | { readonly kind: "unmutated"; readonly violates: Property; readonly reason: string }
  | { readonly kind: "harmless"; readonly reason: string };

function mutated(violates: Property, ...mutants: readonly [string, ...string[]]): Removal {
  return { kind: "mutated", violates, mutants };
}

/** By the condition's name in the model. A removal may violate several properties; this is the first found. */
export const REMOVALS: Readonly<Record<string, Removal>> = {
  // R50: a request stands in for a round.
  commit_before_confirming: mutated(
    "readsAreFresh",
    "request confirms a leader that has committed nothing",
  ),
  request_of_follower: mutated("readsAreFresh", "request of the leader confirms itself"),
  no_later_request: {
    kind: "unmutated",
    violates: "readsAreFresh",
    reason:
      "The model lets a request reach any leader. The code sends it only to the leader of its term, " +
      "whose term never falls below that (R1, R3), so a mutant would behave like the real code.",
  },
  no_earlier_request: {
    kind: "harmless",
    reason:
      "The asker was in an earlier term after the read began, and the leader is still in its own. " +
      "They are a quorum, so no later leader had been elected when the read began.",
  },

  // R51: announcements, and the commits that follow from them.
  commit_before_announcing: mutated("readsAreFresh", "announced before the leader's first commit"),
  leaders_disk: mutated("leadersAreComplete", "announced before the leader's disk has it"),
  announcement: mutated("readsAreFresh", "committed early beyond the announcement"),
  followers_disk: mutated("readsAreFresh", "committed early before the follower's disk has it"),
  term_of_entry: mutated("commitsAgree", "committed early although the entry is of another term"),

  // R52: the bound.
  bound_in_answer: mutated("readsAreFresh", "answer to a follower ignores what is announced"),
  bound_in_round: mutated("readsAreFresh", "round ignores what is announced"),
  wait_for_bound: mutated(
    "readsAreCommitted",
    "announced index sent as a read index",
    "announced index taken for committed by a follower",
  ),
  commit_caps_answer: mutated("readsAreCommitted", "round answers with an announced index"),

  // R13: the round, as in plain Raft.
  commit_before_round: mutated("readsAreFresh", "new leader reads before its first commit"),
  round_of_heartbeats: mutated("readsAreFresh", "read answered without a quorum round"),

  // R53: the reports.
  later_report: mutated("readsAreFresh", "read relies on a report from before it came"),
  reported_index: mutated("readsAreFresh", "read ignores what a follower's disk has"),
  report_of_disk: mutated("leadersAreComplete", "follower reports what is not on its disk"),
  report_of_term: mutated("leadersAreComplete", "follower reports entries of another term"),
  report_survives_restart: mutated(
    "readsAreFresh",
    "follower reports its commit index, which a restart lowers",
  ),
};
