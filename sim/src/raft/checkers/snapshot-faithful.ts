import type { LogIndex, MemberKey, SnapshotMeta } from "@caucus/raft";
import { decodeConfiguration } from "@caucus/raft/internal";
import type { Report } from "../../kernel/violation.ts";
import type { CommittedLog } from "./committed-log.ts";
import type { ObservedNode, RaftChecker } from "./raft-checker.ts";

/**
 * R7: A snapshot stands for the committed log up to its index. It has the term of the entry at that
 * index, and the configuration that was in force there (Raft §7).
 */
export function snapshotFaithful(report: Report, committed: CommittedLog): RaftChecker {
  /** Indexes of the committed configuration entries up to index `scanned`, ascending. */
  const configurations: LogIndex[] = [];
  let scanned = 0;
  /**
   * Snapshots seen in the current event. They are checked when it ends, because the same event may
   * also commit the entries that they cover.
   */
  let seen: { readonly meta: SnapshotMeta; readonly what: string }[] = [];

  function configurationAt(index: LogIndex): LogIndex {
    while (scanned < committed.lastIndex) {
      scanned++;
      if (committed.at(scanned)?.entry.kind === "configuration") configurations.push(scanned);
    }
    return configurations.findLast((at) => at <= index) ?? 0;
  }

  function check(node: ObservedNode, meta: SnapshotMeta, what: string): void {
    if (meta.index > committed.lastIndex) {
      report(`node ${node.label} ${what} a snapshot at ${meta.index}, which is not committed`);
      return;
    }
    if (meta.index > 0 && !committed.holds(meta.index, meta.term)) {
      report(`node ${node.label} ${what} a snapshot at ${meta.index} with a wrong term`);
      return;
    }
    const at = configurationAt(meta.index);
    if (meta.configurationIndex !== at) {
      report(
        `node ${node.label} ${what} a snapshot at ${meta.index} with the configuration of ` +
          `${meta.configurationIndex}, in force is that of ${at}`,
      );
      return;
    }
    const entry = committed.at(at)?.entry;
    if (entry !== undefined && !sameVoters(decodeConfiguration(entry.data), meta)) {
      report(`node ${node.label} ${what} a snapshot at ${meta.index} with other voters`);
    }
  }

  return {
    snapshotOpened(_node, meta) {
      seen.push({ meta, what: "sends" });
    },
    writing(_node, batch) {
      if (batch.install !== undefined) seen.push({ meta: batch.install.meta, what: "installs" });
    },
    stepped(node) {
      if (seen.length === 0) return;
      for (const { meta, what } of seen) check(node, meta, what);
      seen = [];
    },
  };
}

function sameVoters(
  a: { readonly voters: readonly MemberKey[]; readonly outgoing: readonly MemberKey[] },
  meta: SnapshotMeta,
): boolean {
  const b = meta.configuration;
  return `${a.voters}|${a.outgoing}` === `${b.voters}|${b.outgoing}`;
}
