/** Each checker of the history is shown a state, or answers, that break its property. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  applyEnvelope,
  type Command,
  type CommandResult,
  encodeEnvelope,
  eventsKey,
  type KeyRecord,
  type Operation,
  PendingState,
  readTransaction,
  type SessionTag,
  type StateReader,
  type Txn,
} from "@caucus/kv";
import type { WatchEvent, WatchMessage } from "@caucus/node";
import { type AppliedEntry, EMPTY_CONFIGURATION, type Entry } from "@caucus/raft";
import { LogImage } from "../../kernel/log-image.ts";
import { StateImage } from "../../kernel/state-image.ts";
import type { Report } from "../../kernel/violation.ts";
import { type KeyRecords, ReferenceState } from "../reference-state.ts";
import type { ClientChecker, PastRead } from "./client-checker.ts";
import { eventsAreDifferences } from "./events-are-differences.ts";
import { executedOnce } from "./executed-once.ts";
import { historyAheadHidden } from "./history-ahead-hidden.ts";
import { indexesAgree } from "./indexes-agree.ts";
import { keysDieWithLeases } from "./keys-die-with-leases.ts";
import { pastReadable } from "./past-readable.ts";
import { pastReads } from "./past-reads.ts";
import type { ObservedNode, RaftChecker } from "./raft-checker.ts";
import { recentRevisionsStay } from "./recent-revisions-stay.ts";
import { revisionOrder } from "./revision-order.ts";
import { revisionPerChange } from "./revision-per-change.ts";
import { sameHash } from "./same-hash.ts";
import { transactions } from "./transactions.ts";
import { watchedEvents } from "./watched-events.ts";

const NODE: ObservedNode = {
  key: "a",
  label: 1,
  startCounter: 1,
  log: new LogImage(),
  status: {
    role: "follower",
    term: 1,
    commitIndex: 0,
    appliedIndex: 0,
    lastIndex: 0,
    compactedIndex: 0,
    configuration: EMPTY_CONFIGURATION,
    configurationIndex: 0,
  },
};

const LEVEL = { level: 3, members: ["a"] };
const TO_LEVEL_3: readonly Command[] = [
  { kind: "report-state-level", ...LEVEL },
  { kind: "raise-state-level", ...LEVEL },
];

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const put = (key: string, value: string): Operation => {
  return { kind: "put", key: bytes(key), value: bytes(value) };
};
const remove = (key: string): Operation => ({ kind: "delete", key: bytes(key) });

/** Revisions 2 to 5, made at 1000, 2000, 3000 and 4000 ms. */
const HISTORY: readonly Command[] = [put("h1", "a"), put("h2", "b"), put("h1", "c"), remove("h2")];

function entryOf(index: number, command: Command, session?: SessionTag): Entry {
  const envelope = { command, session, elapsedMs: Math.max(1, index - 2) * 1000 };
  return { index, term: 1, kind: "command", data: encodeEnvelope(envelope) };
}

/** What the commands lead to, as the reference has it and as a node stores it. */
function afterCommands(commands: readonly Command[]): {
  readonly reference: ReferenceState;
  readonly state: StateImage;
} {
  const reference = new ReferenceState();
  const state = new StateImage();
  commands.forEach((command, place) => {
    const entry = entryOf(place + 1, command);
    reference.apply(entry);
    const pending = new PendingState(state);
    applyEnvelope(pending, entry.data);
    state.write(pending.changes());
  });
  return { reference, state };
}

/** Removes the records whose keys begin with this letter. */
function without(state: StateImage, kind: string): StateImage {
  const copy = state.clone();
  const found = state.records().filter(({ key }) => key[0] === kind.charCodeAt(0));
  copy.write(found.map(({ key }) => ({ key, value: undefined })));
  return copy;
}

function objections<Checker>(
  make: (report: Report) => Checker,
  history: (checker: Checker) => void,
): number {
  const reports: string[] = [];
  history(make((message) => reports.push(message)));
  return reports.length;
}

/** Shows a state, which should contain all entries, to a checker. */
function inspect(
  make: (report: Report) => RaftChecker,
  reference: ReferenceState,
  states: readonly StateReader[],
): number {
  const { history, revision } = reference.countersAt(reference.index);
  const span = { oldest: Math.max(1, history.compactedRevision), latest: revision };
  return objections(make, (checker) => {
    for (const state of states) checker.inspected?.(NODE, { state, index: reference.index, span });
  });
}

test("K38 Past Readable: a state without its replaced records, and one compacted elsewhere", () => {
  const { reference, state } = afterCommands([...TO_LEVEL_3, ...HISTORY]);
  const make = (report: Report): RaftChecker => pastReadable(report, reference);
  assert.equal(inspect(make, reference, [state]), 0);
  assert.ok(inspect(make, reference, [without(state, "v")]) > 0);
  const compact: Command = { kind: "compact", revision: 3 };
  const compacted = afterCommands([...TO_LEVEL_3, ...HISTORY, compact]);
  assert.ok(inspect(make, reference, [compacted.state]) > 0);
});

test("K40 Events Are Differences: events missing, or there below state level 3", () => {
  const { reference, state } = afterCommands([...TO_LEVEL_3, ...HISTORY]);
  const make = (report: Report): RaftChecker => eventsAreDifferences(report, reference);
  assert.equal(inspect(make, reference, [state]), 0);
  assert.ok(inspect(make, reference, [without(state, "e")]) > 0);
  const old = afterCommands(HISTORY);
  const makeOld = (report: Report): RaftChecker => eventsAreDifferences(report, old.reference);
  assert.equal(inspect(makeOld, old.reference, [old.state]), 0);
  assert.ok(inspect(makeOld, old.reference, [state]) > 0);
});

test("K126 Indexes Agree: a state without its events", () => {
  const { reference, state } = afterCommands([...TO_LEVEL_3, ...HISTORY]);
  const make = (report: Report): RaftChecker => indexesAgree(report, reference);
  assert.equal(inspect(make, reference, [state, state, state]), 0);
  assert.equal(inspect(make, reference, [without(state, "e")]), 1);
});

test("K139 History Ahead Hidden: a store whose scans go beyond their end", () => {
  const { reference, state } = afterCommands([...TO_LEVEL_3, ...HISTORY]);
  state.write([{ key: eventsKey(6, 0), value: state.get(eventsKey(5, 0)) }]);
  const leaking: StateReader = {
    get: (key) => state.get(key),
    scan: (range) => state.scan({ ...range, to: undefined }),
  };
  assert.equal(inspect(historyAheadHidden, reference, [state]), 0);
  assert.equal(inspect(historyAheadHidden, reference, [leaking]), 1);
});

test("K70 Same Hash: two states that differ", () => {
  const { reference, state } = afterCommands([...TO_LEVEL_3, ...HISTORY]);
  const make = (report: Report): RaftChecker => sameHash(report, reference);
  assert.equal(inspect(make, reference, [state, state.clone()]), 0);
  assert.equal(inspect(make, reference, [state, without(state, "e")]), 1);
});

test("K41 Recent Revisions Stay: what was the latest revision four minutes ago", () => {
  const { reference } = afterCommands([...TO_LEVEL_3, ...HISTORY]);
  const plans =
    (nowMs: number) =>
    (checker: RaftChecker): void =>
      checker.compactionPlanned?.(NODE, 4, nowMs);
  const make = (report: Report): RaftChecker => recentRevisionsStay(report, reference);
  assert.equal(objections(make, plans(3_000 + 300_000)), 0);
  assert.equal(objections(make, plans(3_000 + 299_999)), 1);
});

/** Shows the checker each entry, with a result, as if a node had applied it. */
function applyAll(
  checker: RaftChecker,
  entries: readonly Entry[],
  results: readonly string[],
): void {
  entries.forEach((entry, place) => {
    const applied = { entry, meta: undefined as never } satisfies AppliedEntry;
    checker.applied?.(NODE, applied, results[place] ?? "done");
  });
}

test("K37 Revision Per Change: a revision without a change", () => {
  const judge = (commands: readonly Command[], distort: (revision: number) => number): number => {
    const { reference } = afterCommands(commands);
    const entries = commands.map((command, place) => entryOf(place + 1, command));
    const seen = new ReferenceState();
    const distorted: Pick<ReferenceState, "countersAt" | "current"> = {
      countersAt: (index) => {
        const counters = reference.countersAt(index);
        return { ...counters, revision: distort(counters.revision) };
      },
      get current() {
        return seen.current;
      },
    };
    return objections(
      (report) => revisionPerChange(report, distorted),
      (checker) => {
        for (const entry of entries) {
          seen.apply(entry);
          applyAll(checker, [entry], []);
        }
      },
    );
  };
  const nothing: Command = { kind: "batch", operations: [put("h3", "d"), remove("h3")] };
  const commands = [...TO_LEVEL_3, ...HISTORY, nothing];
  assert.equal(
    judge(commands, (revision) => revision),
    0,
  );
  assert.ok(judge(commands, (revision) => revision * 2) > 0);
  assert.ok(judge(commands, () => 1) > 0);
});

test("K10 K63 Executed Once: a repeated write with another result, another write with its result", () => {
  const tag: SessionTag = { session: 1, sequence: 1, lowestUnanswered: 1 };
  const entries = [entryOf(1, put("h1", "a"), tag), entryOf(2, put("h1", "a"), tag)];
  const judge = (level: 2 | 3, ...results: readonly string[]): number => {
    const { reference } = afterCommands(level === 3 ? TO_LEVEL_3 : []);
    const counters = reference.countersAt(reference.index);
    return objections(
      (report) => executedOnce(report, { countersAt: () => counters }),
      (checker) => applyAll(checker, entries, results),
    );
  };
  assert.equal(judge(3, "done 2 1", "done 2 1"), 0);
  assert.equal(judge(3, "done 2 1", "refused sequence-gone"), 0);
  assert.equal(judge(3, "done 2 1", "done 3 1"), 1);
  entries[1] = entryOf(2, put("h1", "b"), tag);
  assert.equal(judge(3, "done 2 1", "refused sequence-reused"), 0);
  assert.equal(judge(3, "done 2 1", "done 2 1"), 1);
  assert.equal(judge(2, "done 2 1", "done 2 1"), 0);
});

test("K51 Keys Die With Leases: a key whose lease is gone, and one deleted with another lease", () => {
  const leased = {
    kind: "leased-put",
    key: bytes("h1"),
    value: bytes("a"),
    lease: 7n,
    conditions: [],
  } as const;
  const commands: readonly Command[] = [...TO_LEVEL_3, { ...leased, ttlMs: 60_000 }];
  const { current } = afterCommands(commands).reference;
  /** The lease has a key, and then `ended` ends. */
  const judge = (hasLease: boolean, ended: bigint): number => {
    const state = { current, hasLease: () => hasLease, keysOf: () => [] };
    return objections(
      (report) => keysDieWithLeases(report, state),
      (checker) => {
        applyAll(checker, [entryOf(3, commands[2] as Command)], []);
        state.current = new Map();
        const end: Command = { kind: "end-lease", lease: ended, expiredGrant: undefined };
        applyAll(checker, [entryOf(4, end)], []);
      },
    );
  };
  assert.equal(judge(true, 7n), 0);
  assert.equal(judge(false, 7n), 1);
  assert.equal(judge(true, 8n), 1);
});

test("Revision Order: an answer from before the request", () => {
  const answers =
    (second: number) =>
    (checker: ClientChecker): void => {
      checker.asked?.("first");
      checker.asked?.("at the same time");
      checker.answeredAt?.("first", 5);
      checker.asked?.("second");
      checker.answeredAt?.("second", second);
      checker.answeredAt?.("at the same time", 4);
    };
  assert.equal(objections(revisionOrder, answers(5)), 0);
  assert.equal(objections(revisionOrder, answers(4)), 1);
});

test("K38 Past Reads: wrong records, a known revision in the future, a compaction taken back", () => {
  const { reference } = afterCommands([...TO_LEVEL_3, ...HISTORY]);
  const make = (report: Report): ClientChecker => pastReads(report, reference);
  const read = (revision: number, records: KeyRecords, more: Partial<PastRead> = {}): PastRead => {
    const answer = { latest: 5, problem: undefined, records };
    return { request: `${revision}`, revision, isLocal: false, answer, ...more };
  };
  const reads =
    (...all: readonly PastRead[]) =>
    (checker: ClientChecker): void => {
      for (const one of all) {
        checker.asked?.(one.request);
        checker.pastRead?.(one);
      }
    };
  const records = (revision: number): KeyRecords => reference.recordsAt(revision) as KeyRecords;
  assert.equal(objections(make, reads(read(3, records(3)), read(5, records(5)))), 0);
  assert.equal(objections(make, reads(read(3, records(4)))), 1);
  const future = {
    answer: { latest: 2, problem: { kind: "future", current: 2 }, records: new Map() },
  } as const;
  assert.equal(objections(make, reads(read(3, new Map(), { ...future, isLocal: true }))), 0);
  assert.equal(objections(make, reads(read(3, new Map(), future))), 1);
  const compacted = {
    answer: { latest: 5, problem: { kind: "compacted", oldest: 4 }, records: new Map() },
  } as const;
  assert.equal(objections(make, reads(read(3, new Map(), compacted), read(4, records(4)))), 0);
  assert.equal(objections(make, reads(read(3, new Map(), compacted), read(3, records(3)))), 1);
  assert.equal(objections(make, reads(read(4, new Map(), compacted))), 1);
});

test("N75 N76 N77 Watched Events: an event lost, told twice or late, a mark too early", () => {
  const { reference } = afterCommands([...TO_LEVEL_3, ...HISTORY]);
  const record = (revision: number, key: string): KeyRecord | undefined =>
    reference.recordsAt(revision)?.get(key);
  const told = (revision: number, key: string): WatchMessage => {
    const [previous, now] = [record(revision - 1, key), record(revision, key)];
    const kind = now === undefined ? "delete" : "put";
    const event: WatchEvent = { kind, key: bytes(key), record: now, previous };
    return { kind: "events", revision, events: [event], isLast: true };
  };
  const mark = (revision: number): WatchMessage => ({ kind: "mark", revision });
  const judge = (...messages: readonly WatchMessage[]): number =>
    objections(
      (report) => watchedEvents(report, reference),
      (checker) => {
        checker.watchBegun?.("watcher", { from: "h1", to: "h3" }, 3);
        for (const message of messages) checker.watched?.("watcher", message);
      },
    );
  assert.equal(judge(mark(2), told(3, "h2"), told(4, "h1"), mark(4), told(5, "h2"), mark(5)), 0);
  assert.equal(judge(told(4, "h1")), 1);
  assert.equal(judge(mark(3)), 1);
  assert.equal(judge(told(3, "h2"), told(3, "h2")), 1);
  assert.equal(judge(told(3, "h2"), told(4, "h1"), told(3, "h2")), 1);
  assert.equal(judge({ kind: "events", revision: 3, events: [], isLast: true }), 1);
  const compact: Command = { kind: "compact", revision: 4 };
  const compacted = afterCommands([...TO_LEVEL_3, ...HISTORY, compact]).reference;
  const ends = (oldest: number): number =>
    objections(
      (report) => watchedEvents(report, compacted),
      (checker) => {
        checker.watchBegun?.("watcher", { from: "h1", to: "h3" }, 3);
        checker.watchEnded?.("watcher", { kind: "compacted", oldest });
      },
    );
  assert.deepEqual([ends(3), ends(4), ends(5)], [1, 0, 1]);
});

test("Watched Events: a compaction may take previous records amid a revision, but only those that it covers", () => {
  const both: Command = { kind: "delete-range", from: bytes("h1"), to: bytes("h3") };
  const judge = (compactedRevision: number, ...bareKeys: readonly string[]): number => {
    const compact: Command = { kind: "compact", revision: compactedRevision };
    const { reference } = afterCommands([...TO_LEVEL_3, ...HISTORY.slice(0, 3), both, compact]);
    const told = (key: string, isLast: boolean): WatchMessage => {
      const before = bareKeys.includes(key)
        ? ({ previous: undefined, isPreviousCompacted: true } as const)
        : { previous: reference.recordsAt(4)?.get(key) };
      const event: WatchEvent = { kind: "delete", key: bytes(key), record: undefined, ...before };
      return { kind: "events", revision: 5, events: [event], isLast };
    };
    return objections(
      (report) => watchedEvents(report, reference),
      (checker) => {
        checker.watchBegun?.("watcher", { from: "h1", to: "h3" }, 5);
        checker.watched?.("watcher", told("h1", false));
        checker.watched?.("watcher", told("h2", true));
      },
    );
  };
  assert.deepEqual([judge(5), judge(5, "h2"), judge(5, "h1", "h2")], [0, 0, 0]);
  assert.deepEqual([judge(4), judge(4, "h2"), judge(4, "h1", "h2")], [0, 1, 1]);
});

test("K61 Transactions: a wrong answer, a wrong change, a refusal without a reason", () => {
  const lease = 0n;
  const command: Txn = {
    kind: "transact",
    conditions: [{ keys: { key: bytes("h2") }, field: "version", comparison: "equal", operand: 0 }],
    success: [
      { kind: "put", key: bytes("h3"), value: bytes("d"), lease, returnPrevious: false },
      { kind: "get", keys: { key: bytes("h3") }, revision: undefined, returns: "keys", limit: 0 },
    ],
    failure: [],
  };
  const { reference, state } = afterCommands([...TO_LEVEL_3, ...HISTORY, command]);
  const before = afterCommands([...TO_LEVEL_3, ...HISTORY]).state;
  const right = readTransaction(before, command);
  assert.ok(right.kind === "transact" && right.revision === 6);
  const judge = (result: CommandResult, known: Pick<ReferenceState, "recordsAt"> = reference) =>
    objections(
      (report) =>
        transactions(report, {
          index: reference.index,
          countersAt: (index) => reference.countersAt(index),
          recordsAt: (revision) => known.recordsAt(revision),
        }),
      (checker) => {
        checker.asked?.("request");
        checker.transacted?.("request", command, result);
      },
    );
  assert.equal(judge(right), 0);
  assert.equal(judge({ ...right, succeeded: false }), 1);
  assert.equal(judge({ ...right, results: right.results.slice(1) }), 1);
  assert.equal(judge({ ...right, isComplete: false }), 1);
  assert.equal(judge(readTransaction(state, command)), 1);
  const changed = { recordsAt: (revision: number) => reference.recordsAt(Math.min(5, revision)) };
  assert.equal(judge(right, changed), 1);
  const refused = { kind: "refused", reason: "missing-key", message: "" } as const;
  assert.equal(judge(refused, changed), 1);
  assert.equal(judge({ ...refused, reason: "lease-not-found" }, changed), 0);
  assert.equal(judge({ ...refused, reason: "lease-not-found" }), 1);
});
