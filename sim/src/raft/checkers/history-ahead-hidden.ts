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
      // The first is a point read, and the second a scan.
      const places = [
        { revision, part: 0 },
        { revision: revision - 1, part: 1 },
      ];
      const parts = places.flatMap((place) => readEvents(state, place, 1));
      if (parts.some((part) => part.revision >= revision)) report(`a read ${what}`);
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
