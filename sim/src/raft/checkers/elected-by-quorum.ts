import type { MemberKey, Term } from "@caucus/raft";
import type { Report } from "../../kernel/violation.ts";
import { hasMajority } from "../majority.ts";
import type { ObservedNode, RaftChecker } from "./raft-checker.ts";

/**
 * R9: A leader has the votes of a majority of the voters and, while its configuration is joint,
 * also of a majority of the outgoing voters (Raft §5.2, §6). Votes of non-voters do not count.
 */
export function electedByQuorum(report: Report): RaftChecker {
  /** Nodes that granted their vote, by term and candidate. */
  const granted = new Map<string, Set<MemberKey>>();

  function votesOf(term: Term, candidate: MemberKey): Set<MemberKey> {
    const slot = `${term} ${candidate}`;
    let votes = granted.get(slot);
    if (votes === undefined) {
      votes = new Set();
      granted.set(slot, votes);
    }
    return votes;
  }

  function isElected(node: ObservedNode, term: Term, voters: readonly MemberKey[]): boolean {
    const votes = votesOf(term, node.key);
    // A candidate votes for itself as it enters the term.
    return hasMajority(voters, (key) => key === node.key || votes.has(key));
  }

  return {
    sent(node, message) {
      if (message.kind === "vote-reply" && message.granted) {
        votesOf(message.term, message.to).add(node.key);
      }
    },
    stepped(node, before, after) {
      if (after.role !== "leader") return;
      if (before.role === "leader" && before.term === after.term) return;
      const { voters, outgoing } = before.configuration;
      if (isElected(node, after.term, voters) && isElected(node, after.term, outgoing)) return;
      report(
        `node ${node.label} leads term ${after.term} with the votes of ` +
          `[${[...votesOf(after.term, node.key)]}], voters are [${voters}] outgoing [${outgoing}]`,
      );
    },
  };
}
