import type { StateStore } from "@caucus/kv";
import type { Entry, LogIndex, LogReader } from "@caucus/raft";
import { KvStateMachine } from "./kv-state-machine.ts";

/** How many bytes to read from the log at a time. */
const LOG_BYTES: number = 4 * 1_024 * 1_024;
/** A long entry pauses after so much work, so that what it has written can reach the disk. */
const TURN_WORK_BYTES: number = 1_024 * 1_024;

/**
 * Applies the commands of a log up to `lastIndex` without Raft, committed or not. The store keeps its
 * configuration. Yields "working" within a long entry, and "written" after a batch or while the store
 * waits for its disk.
 * @throws CaucusError `unsupported` for an entry that this version can't apply
 */
export function* replayLog(
  store: StateStore,
  log: LogReader,
  lastIndex: LogIndex,
): Generator<"working" | "written", void> {
  const machine = new KvStateMachine(store, { turnWorkBytes: TURN_WORK_BYTES });
  while (machine.appliedIndex < lastIndex) {
    const entries = log
      .entries(machine.appliedIndex + 1, lastIndex + 1, LOG_BYTES)
      .map((entry) => ({
        entry: withoutMembers(entry),
        meta: { ...machine.opened, index: entry.index },
      }));
    while (entries.length > 0) {
      entries.splice(0, machine.apply(entries).length);
      yield machine.isWorking() ? "working" : "written";
    }
  }
}

function withoutMembers(entry: Entry): Entry {
  return entry.kind === "configuration" ? { ...entry, kind: "empty" } : entry;
}
