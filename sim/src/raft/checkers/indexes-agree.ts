import { encodeUtf8, finishSteps } from "@caucus/base";
import {
  countKeys,
  EventIndex,
  isInside,
  type KeyRange,
  type RevisionEvents,
  readEvents,
  readParts,
  STATE_LEVEL,
  type StateReader,
} from "@caucus/kv";
import { KeyPages } from "@caucus/node/testing";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import type { ReferenceState } from "../reference-state.ts";
import { isAhead } from "../slices/sliced-state.ts";
import type { Inspection, ObservedNode, RaftChecker } from "./raft-checker.ts";

/** Inspections take these ranges in turn. */
const RANGES = [
  ["a", "z"],
  ["h1", "h2"],
  ["h2", "k2"],
  ["k0", "k1"],
  ["m1", "m2"],
] as const;
/** Once a range has been deleted in slices, each inspection takes one of these too. */
const SLICED_RANGES = [
  ["r/a", "r/b"],
  ["q", "s"],
  ["r/b", "r/l"],
  ["r/m2", "r/m3"],
  ["r/m", "r/n"],
] as const;
/** So small that a few events fill several answers. */
const FOUND_PARTS_MAX = 2;

/**
 * K126, K138, N363: remembered counts and the index of events find what reading everything would. As on a real
 * node, both last as long as the process, through compactions and snapshots.
 */
export function indexesAgree(report: Report, reference: ReferenceState): RaftChecker {
  const kept = new WeakMap<StateReader, readonly [KeyPages, EventIndex]>();
  let inspections = 0;
  let hasSlices = false;

  function check(
    node: ObservedNode,
    { index, span, state }: Inspection,
    [from, to]: readonly [string, string],
  ): void {
    const open = reference.deletionAt(index);
    // Reads and watches of such a range stop before the open deletion.
    const latest =
      open && isAhead(open, from, to) ? open.revision - 1 : reference.countersAt(index).revision;
    if (span.oldest > latest) return;
    const [pages, events] = kept.get(state) ?? [
      new KeyPages(state, () => state),
      new EventIndex(state),
    ];
    kept.set(state, [pages, events]);
    const range = { from: encodeUtf8(from), to: encodeUtf8(to) };
    const where = `on node ${node.label} at entry ${index}, the range from ${from} to ${to}`;

    const keys = [...(reference.recordsAt(span.oldest)?.keys() ?? [])];
    const { length } = keys.filter((key) => key >= from && key < to);
    let query = pages.count(range, span.oldest);
    while (query === undefined) query = pages.count(range, span.oldest);
    const { count, segments } = finishSteps(countKeys(state, query));
    pages.keepCounts(segments);
    if (count !== length)
      report(`${where} counts ${count} keys at revision ${span.oldest}, not ${length}`);

    const start = { revision: span.oldest, part: 0 };
    const parts: RevisionEvents[] = [];
    for (let next = start; next.revision <= latest; ) {
      const step = events.find(range, next, latest, FOUND_PARTS_MAX);
      parts.push(...readParts(state, step.places));
      if (step.next.revision === next.revision && step.next.part === next.part) break;
      next = step.next;
    }
    const found = eventsText(parts, range);
    const wanted = eventsText(
      readEvents(state, start, Infinity).filter(({ revision }) => revision <= latest),
      range,
    );
    if (found !== wanted) report(`${where} has the events [${wanted}], the index finds [${found}]`);
  }

  return {
    inspected(node, inspection) {
      if (reference.countersAt(inspection.index).level < STATE_LEVEL.history) return;
      const turn = inspections++ % RANGES.length;
      hasSlices ||= reference.deletionAt(inspection.index) !== undefined;
      check(node, inspection, RANGES[turn] ?? RANGES[0]);
      if (hasSlices) check(node, inspection, SLICED_RANGES[turn] ?? SLICED_RANGES[0]);
    },
  };
}

function eventsText(parts: readonly RevisionEvents[], range: KeyRange): string {
  return parts
    .flatMap(({ events, revision }) =>
      events
        .filter(({ key }) => isInside(range, key))
        .map(({ key }) => `${keyText(key)}@${revision}`),
    )
    .join();
}
