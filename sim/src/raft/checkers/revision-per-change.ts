import { STATE_LEVEL } from "@caucus/kv";
import type { Report } from "../../kernel/violation.ts";
import { type KeyRecords, type ReferenceState, recordText } from "../reference-state.ts";
import type { RaftChecker } from "./raft-checker.ts";

/**
 * K6, K37, K39: From state level 3 on, a command makes the next revision if it leaves any key
 * changed, and none if not. Below that level, each command that writes or opens a session makes
 * one. The rise to level 3 makes one too.
 */
export function revisionPerChange(
  report: Report,
  reference: Pick<ReferenceState, "countersAt" | "current">,
): RaftChecker {
  let judged = 0;
  let before: KeyRecords = new Map();
  return {
    applied(_node, { entry }, result) {
      if (entry.index <= judged) return;
      judged = entry.index;
      const [old, now] = [reference.countersAt(entry.index - 1), reference.countersAt(entry.index)];
      const after = reference.current;
      const hasChanged = !sameRecords(before, after);
      before = after;
      const made = now.revision - old.revision;
      const opensSession = result.startsWith("session") && old.level < STATE_LEVEL.history;
      const expected =
        hasChanged ||
        opensSession ||
        (old.level < STATE_LEVEL.history && now.level >= STATE_LEVEL.history)
          ? 1
          : 0;
      // Below level 3, a command that creates a key and deletes it again makes a revision.
      if (made === expected || (old.level < STATE_LEVEL.history && made === 1 && result !== ""))
        return;
      report(
        `entry ${entry.index} raised the revision by ${made} to ${now.revision} at level ` +
          `${old.level}, should be by ${expected}: ${result}`,
      );
    },
  };
}

function sameRecords(a: KeyRecords, b: KeyRecords): boolean {
  if (a.size !== b.size) return false;
  for (const [key, record] of a) if (recordText(record) !== recordText(b.get(key))) return false;
  return true;
}
