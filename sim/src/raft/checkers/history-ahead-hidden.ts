import { backupPages, currentRevision, eventsKey, readEvents, type StateReader } from "@caucus/kv";
import { StateImage } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import type { RaftChecker } from "./raft-checker.ts";

/** Whether the state has events of a revision that it has not reached. */
export function hasHistoryAhead(state: StateReader): boolean {
  return state.get(eventsKey(currentRevision(state) + 1, 0)) !== undefined;
}

/** K139: neither a read of events nor a backup has history that was written ahead. */
export function historyAheadHidden(report: Report): RaftChecker {
  return {
    inspected(node, { index, state }) {
      if (!hasHistoryAhead(state)) return;
      const revision = currentRevision(state) + 1;
      const what = `of node ${node.label} at entry ${index} has events of the future revision ${revision}`;
      if (readEvents(state, { revision, part: 0 }, 1).length > 0) report(`a read ${what}`);
      if (hasHistoryAhead(backupOf(state))) report(`a backup ${what}`);
    },
  };
}

function backupOf(state: StateReader): StateImage {
  const rows = [...state.scan({ from: new Uint8Array(0), to: undefined, limit: Infinity })];
  const pages = backupPages({
    get: (key) => state.get(key),
    scan: (range) => state.scan(range),
    next: () => rows.splice(0),
    close() {},
  });
  const backup = new StateImage();
  for (const { records } of pages) backup.write(records);
  return backup;
}
