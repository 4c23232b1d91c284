import {
  type KeyEvent,
  readEvents,
  recordBefore,
  recordOf,
  STATE_LEVEL,
  type StateReader,
} from "@caucus/kv";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import { type ReferenceState, recordText } from "../reference-state.ts";
import { isAhead } from "../slices/sliced-state.ts";
import type { RaftChecker } from "./raft-checker.ts";

/** More parts of events than any simulation has. */
const PARTS_MAX = 10_000;

/**
 * K37, K38, K40: on every node, the events of a revision are exactly what distinguishes it from the
 * one before. Those of the oldest readable revision are there too. There are none below state level 3.
 * An open deletion has the events of the keys that it has passed.
 */
export function eventsAreDifferences(report: Report, reference: ReferenceState): RaftChecker {
  /** The differences between a revision and the one before, as text. */
  function differences(revision: number, isOldest: boolean, index: number): string {
    const open = reference.deletionAt(index);
    const before = reference.recordsAt(revision - 1) ?? new Map();
    const after = reference.recordsAt(revision) ?? new Map();
    const deletion = reference.commandAt(revision) === "end-lease" ? "revoked" : "delete";
    const texts: string[] = [];
    for (const key of new Set([...before.keys(), ...after.keys()])) {
      const [old, now] = [before.get(key), after.get(key)].map(recordText);
      if (old === now || (revision === open?.revision && isAhead(open, key))) continue;
      // What the oldest revision replaced can't be read any more.
      const shown = isOldest ? "nothing" : old;
      const kind = after.has(key) ? "put" : deletion;
      texts.push(eventText(kind, key, before.get(key)?.modRevision ?? 0, `${shown} → ${now}`));
    }
    return inOrder(texts);
  }

  function found(state: StateReader, events: readonly KeyEvent[], revision: number): string {
    const texts = events.map((event) => {
      const before = recordText(recordBefore(state, event, revision));
      const after = recordText(recordOf(state, event, revision));
      const { key, kind, previousRevision } = event;
      return eventText(kind, keyText(key), previousRevision, `${before} → ${after}`);
    });
    return inOrder(texts);
  }

  return {
    inspected(node, { index, span, state }) {
      const { history, level } = reference.countersAt(index);
      if (level < STATE_LEVEL.history) {
        if (readEvents(state, { revision: 0, part: 0 }, 1).length === 0) return;
        report(`node ${node.label} has events at entry ${index}, which is at level ${level}`);
        return;
      }
      const events = new Map<number, KeyEvent[]>();
      for (const part of readEvents(state, { revision: span.oldest, part: 0 }, PARTS_MAX)) {
        if (part.revision > span.latest) break;
        events.set(part.revision, [...(events.get(part.revision) ?? []), ...part.events]);
      }
      for (let revision = span.oldest; revision <= span.latest; revision++) {
        const isOldest = revision <= history.compactedRevision;
        const wanted = differences(revision, isOldest, index);
        const own = found(state, events.get(revision) ?? [], revision);
        if (own === wanted) continue;
        report(
          `on node ${node.label} at entry ${index}, revision ${revision} has the events [${own}], ` +
            `should have [${wanted}]`,
        );
      }
    },
  };
}

function eventText(
  kind: KeyEvent["kind"],
  key: string,
  previousRevision: number,
  change: string,
): string {
  return `${kind} ${key} after ${previousRevision}: ${change}`;
}

function inOrder(texts: readonly string[]): string {
  return [...texts].sort((a, b) => (a < b ? -1 : 1)).join();
}
