/** Handles the leader's messages on a follower (Raft §5.3, §7). */
import type { Entry } from "../entry.ts";
import { appendToLog } from "../log/append-to-log.ts";
import type { Append, Heartbeat, ReadIndexReply, SnapshotReceived } from "../message.ts";
import type { RaftState } from "../raft-state.ts";
import { hasDiverged } from "./divergence.ts";

export function handleAppend(raft: RaftState, message: Append): void {
  const { log } = raft;
  const { entries, previousIndex, previousTerm } = message;
  if (hasDiverged(raft, { index: previousIndex, term: previousTerm }, entries)) return;
  if (previousIndex < log.commitIndex) {
    acceptEntries(
      raft,
      message,
      entries.filter((entry) => entry.index > log.commitIndex),
    );
  } else if (log.matches(previousIndex, previousTerm)) {
    acceptEntries(raft, message, entries);
  } else {
    rejectAppend(raft, message);
  }
}

/**
 * `entries` are the message's entries that are not yet committed on this node. Before the first of
 * them, the two logs match.
 */
function acceptEntries(raft: RaftState, message: Append, entries: readonly Entry[]): void {
  // R41: without a reply, the leader goes on probing with appends that have no entries.
  if (raft.fullDisks.isPaused) return;
  // Raft §5.3: only a conflict truncates the log. A delayed append must not shorten a
  // log that has grown since.
  const fresh = entries.findIndex((entry) => !raft.log.matches(entry.index, entry.term));
  if (fresh !== -1) appendToLog(raft, entries.slice(fresh));
  // Confirm only what this message proves to match, even if more is committed on this node.
  const matchIndex = message.previousIndex + message.entries.length;
  raft.commitTo(Math.min(message.commit, matchIndex));
  raft.sendWhenDurable({
    kind: "append-reply",
    from: raft.self,
    to: message.from,
    term: raft.term,
    rejected: false,
    matchIndex,
    readRound: message.readRound,
  });
}

function rejectAppend(raft: RaftState, message: Append): void {
  const hint = raft.log.conflictHint(message.previousIndex, message.previousTerm);
  raft.send({
    kind: "append-reply",
    from: raft.self,
    to: message.from,
    term: raft.term,
    rejected: true,
    rejectedIndex: message.previousIndex,
    hintIndex: hint.index,
    hintTerm: hint.term,
    readRound: message.readRound,
  });
}

export function handleHeartbeat(raft: RaftState, message: Heartbeat): void {
  raft.commitTo(message.commit);
  if (raft.role.kind === "follower") {
    raft.role.watermark = { index: message.readIndex, atMs: raft.monotonicMs };
  }
  raft.send({
    kind: "heartbeat-reply",
    from: raft.self,
    to: message.from,
    term: raft.term,
    readRound: message.readRound,
  });
}

export function handleReadIndexReply(raft: RaftState, message: ReadIndexReply): void {
  if (!raft.ownReads.answered(message.context)) return;
  raft.confirmedReads.push({ number: message.context.number, index: message.index });
}

/**
 * Handles a verified snapshot from the leader. Returns whether to install it; if not, the
 * received data can be discarded. R7: a snapshot never replaces a log that already
 * contains everything in it.
 */
export function handleSnapshot(raft: RaftState, message: SnapshotReceived): boolean {
  const { meta } = message;
  const { log } = raft;
  if (hasDiverged(raft, meta, [])) return false;
  let install = false;
  if (meta.index > log.commitIndex) {
    if (log.matches(meta.index, meta.term)) {
      raft.commitTo(meta.index);
    } else {
      install = true;
      log.restore(meta.index, meta.term);
      raft.durability.truncatedFrom(1);
      raft.configurations.restore({
        index: meta.configurationIndex,
        configuration: meta.configuration,
      });
      raft.snapshotToInstall = meta;
    }
  }
  raft.sendWhenDurable({
    kind: "append-reply",
    from: raft.self,
    to: message.from,
    term: raft.term,
    rejected: false,
    matchIndex: meta.index,
    readRound: 0,
  });
  return install;
}
