import { getRecordAt, listRecords, revisionProblem, type StateReader } from "@caucus/kv";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import { oldestRevision, type ReferenceState, recordText } from "../reference-state.ts";
import { isAhead } from "../slices/sliced-state.ts";
import type { RaftChecker } from "./raft-checker.ts";

const NO_KEY = new Uint8Array(0);
/** Short pages, so that most lists take several. */
const PAGE = 4;

/**
 * K38: every node answers what the keys were at any revision from the oldest readable one on. For
 * older and for future ones, it says that they can't be read. From the revision of an open deletion
 * on, nobody may ask for the keys that it has yet to pass.
 */
export function pastReadable(report: Report, reference: ReferenceState): RaftChecker {
  function mustWait(key: string, revision: number, index: number): boolean {
    const deletion = reference.deletionAt(index);
    return revision >= (deletion?.revision ?? Infinity) && isAhead(deletion, key);
  }

  function checkRevision(where: string, state: StateReader, revision: number, index: number): void {
    const expected = reference.recordsAt(revision) ?? new Map();
    const problem = revisionProblem(state, revision);
    if (problem !== undefined) {
      report(`${where}, revision ${revision} can't be read: ${JSON.stringify(problem)}`);
      return;
    }
    const found: string[] = [];
    for (let from: Uint8Array | undefined = NO_KEY; from !== undefined; ) {
      const page = listRecords(state, { from, to: undefined, limit: PAGE, revision });
      for (const { key, record } of page.entries)
        if (!mustWait(keyText(key), revision, index))
          found.push(`${keyText(key)}: ${recordText(record)}`);
      from = page.next;
    }
    const wanted = [...expected].map(([key, record]) => `${key}: ${recordText(record)}`);
    if (found.join() !== wanted.join()) {
      report(`${where}, revision ${revision} has ${found.join()}, should have ${wanted.join()}`);
    }
  }

  return {
    inspected(node, { index, span, state }) {
      const where = `on node ${node.label} at entry ${index}`;
      const counters = reference.countersAt(index);
      const oldest = oldestRevision(counters);
      const tooOld = JSON.stringify(revisionProblem(state, oldest - 1));
      const future = JSON.stringify(revisionProblem(state, counters.revision + 1));
      if (oldest > 0 && tooOld !== JSON.stringify({ kind: "compacted", oldest })) {
        report(`${where}, revision ${oldest - 1} is compacted to ${oldest}, found is ${tooOld}`);
      }
      if (future !== JSON.stringify({ kind: "future", current: counters.revision })) {
        report(`${where}, the latest revision is ${counters.revision}, found is ${future}`);
      }
      for (let revision = span.oldest; revision <= span.latest; revision++) {
        checkRevision(where, state, revision, index);
      }
      for (const key of reference.recordsAt(span.latest)?.keys() ?? []) {
        const record = getRecordAt(state, Buffer.from(key, "latin1"), span.oldest);
        const wanted = recordText(reference.recordsAt(span.oldest)?.get(key));
        if (recordText(record) === wanted) continue;
        report(
          `${where}, ${key} at revision ${span.oldest} is ${recordText(record)}, not ${wanted}`,
        );
      }
    },
  };
}
