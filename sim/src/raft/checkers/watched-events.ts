import type { RevisionMessage, WatchEnd, WatchEvent, WatchMessage } from "@caucus/node";
import { keyText } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import { type ReferenceState, recordText } from "../reference-state.ts";
import type { WatchChecker, WatchedRange } from "./client-checker.ts";

const COMPACTED = "something compacted";

/** What one watcher has been told. */
interface Watched {
  readonly range: WatchedRange;
  /** Every event up to this revision has been told. */
  position: number;
  /** Events of the next revision, of which more follow. */
  told: readonly WatchEvent[];
}

/**
 * N75, N76, N77: whichever nodes a watcher asks, it is told every event of its keys once and in
 * order, with the record from before, or learns that a revision is compacted.
 */
export function watchedEvents(report: Report, reference: ReferenceState): WatchChecker {
  const watchers = new Map<string, Watched>();

  /** The first revision after `position` and before `end` that changed a key in the range. */
  function missing({ position, range }: Watched, end: number): number | undefined {
    for (let revision = position + 1; revision < end; revision++) {
      if (changesOf(reference, range, revision).length > 0) return revision;
    }
    return undefined;
  }

  function checkRevision(watcher: string, watched: Watched, revision: number): void {
    // K190: slices keep the order of the keys, which is that of the reference.
    const inOrder = reference.isSliced(revision) ? String : sorted;
    const found = inOrder(
      watched.told.map(({ isPreviousCompacted, key, previous, record }) => {
        const before = isPreviousCompacted === true ? COMPACTED : recordText(previous);
        return `${keyText(key)}: ${before} → ${recordText(record)}`;
      }),
    );
    // The previous records of the oldest readable revision are gone, and its events say so. The compaction
    // may come between two messages of that revision, so each event speaks for itself.
    const { history } = reference.countersAt(reference.index);
    const isOldest = revision <= history.compactedRevision;
    const bare = watched.told.filter((event) => isOldest && event.isPreviousCompacted === true);
    const bareKeys = new Set(bare.map(({ key }) => keyText(key)));
    if (found === inOrder(changesOf(reference, watched.range, revision, bareKeys))) return;
    const wanted = inOrder(changesOf(reference, watched.range, revision));
    report(`${watcher} was told [${found}] of revision ${revision}, should be told [${wanted}]`);
  }

  function toldEvents(watcher: string, watched: Watched, message: RevisionMessage): void {
    const { events, isLast, revision } = message;
    const lost = missing(watched, revision);
    if (revision <= watched.position) {
      report(`${watcher} was told of revision ${revision} after ${watched.position}`);
    } else if (lost !== undefined) {
      report(`${watcher} was told of revision ${revision}, but not of ${lost}`);
    }
    watched.told = [...watched.told, ...events];
    if (!isLast) return;
    checkRevision(watcher, watched, revision);
    watched.told = [];
    watched.position = revision;
  }

  function told(watcher: string, watched: Watched, message: WatchMessage): void {
    if (message.kind === "events") toldEvents(watcher, watched, message);
    if (message.kind !== "mark") return;
    const lost = missing(watched, message.revision + 1);
    if (lost !== undefined) {
      report(`${watcher} got a mark at ${message.revision} before the events of ${lost}`);
    }
    watched.position = Math.max(watched.position, message.revision);
  }

  function ended(watcher: string, watched: Watched, reason: WatchEnd): void {
    if (reason.kind === "failed") {
      report(`the watch of ${watcher} failed: ${reason.error.message}`);
      return;
    }
    const { oldest } = reason;
    const next = watched.position + 1;
    const { history } = reference.countersAt(reference.index);
    if (oldest > history.compactedRevision) {
      report(`${watcher} is told that revisions before ${oldest} are compacted, which is not true`);
    }
    if (oldest <= next) report(`${watcher} can't go on at ${next}, although ${oldest} is readable`);
    watched.position = oldest - 1;
  }

  return {
    watchBegun: (watcher, range, next) =>
      void watchers.set(watcher, { range, position: next - 1, told: [] }),
    watchResumed(watcher) {
      const watched = watchers.get(watcher);
      if (watched !== undefined) watched.told = [];
    },
    watched(watcher, message) {
      const watched = watchers.get(watcher);
      if (watched !== undefined) told(watcher, watched, message);
    },
    watchEnded(watcher, reason) {
      const watched = watchers.get(watcher);
      if (watched !== undefined) ended(watcher, watched, reason);
    },
  };
}

/** The changes that a revision made to keys in a range, as text. Of `bareKeys`, the record from before is left out. */
function changesOf(
  reference: ReferenceState,
  range: WatchedRange,
  revision: number,
  bareKeys?: ReadonlySet<string>,
): string[] {
  const before = reference.recordsAt(revision - 1) ?? new Map();
  const after = reference.recordsAt(revision) ?? new Map();
  const texts: string[] = [];
  for (const key of new Set([...before.keys(), ...after.keys()])) {
    if (key < range.from || key >= range.to) continue;
    const [old, now] = [recordText(before.get(key)), recordText(after.get(key))];
    const told = bareKeys?.has(key) && before.has(key) ? COMPACTED : old;
    if (old !== now) texts.push(`${key}: ${told} → ${now}`);
  }
  return texts;
}

function sorted(texts: readonly string[]): string {
  return [...texts].sort((a, b) => (a < b ? -1 : 1)).join();
}
