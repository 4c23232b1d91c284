import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import { getRecord } from "../src/core/keys/key-records.ts";
import { currentRevision } from "../src/core/keys/query.ts";
import { PAUSED_LABELS_MAX } from "../src/core/membership-commands.ts";
import { PendingState } from "../src/core/pending-state.ts";
import {
  SESSION_ANSWER_BYTES_MAX,
  SESSION_TTL_MS,
  SESSION_WINDOW,
  SESSIONS_MAX,
} from "../src/core/sessions.ts";
import { readCounters } from "../src/core/state-meta.ts";
import {
  type Command,
  NODES_MAX,
  OLD_VALUE_BYTES_MAX,
  OPERATIONS_MAX,
  type SessionTag,
} from "../src/model/command.ts";
import { sessionKey } from "../src/model/key-layout.ts";
import type { CommandResult } from "../src/model/result.ts";
import { SnapshotChunkReader, SnapshotChunkWriter } from "../src/wire/snapshot-codec.ts";
import { MapStateStore } from "./map-state-store.ts";

const KEY = Uint8Array.of(107);
const ADD_ONE: Command = { kind: "put", key: KEY, value: Uint8Array.of(1) };
const OPEN: Command = { kind: "open-session" };

/** A state with a clock. The version of KEY counts the executions of ADD_ONE. */
class Replica {
  readonly store = new MapStateStore();
  readonly state = new PendingState(this.store);
  nowMs = 1000;

  apply(command: Command, session?: SessionTag): CommandResult {
    const bytes = encodeEnvelope({
      command,
      session,
      leaderTimeMs: this.nowMs,
      elapsedMs: this.nowMs,
    });
    const outcome = applyEnvelope(this.state, bytes);
    assert.ok(outcome.kind === "applied");
    return outcome.result;
  }

  open(): number {
    const result = this.apply(OPEN);
    assert.ok(result.kind === "session", JSON.stringify(result));
    return result.session;
  }

  add(session: number, sequence: number, lowestUnanswered: number): CommandResult {
    return this.apply(ADD_ONE, { session, sequence, lowestUnanswered });
  }

  executed(): number {
    return getRecord(this.state, KEY)?.version ?? 0;
  }
}

function reasonOf(result: CommandResult): string {
  return result.kind === "refused" ? result.reason : result.kind;
}

test("K10: a retried write is executed once and gets the answer of its first execution", () => {
  const replica = new Replica();
  const session = replica.open();
  const first = replica.add(session, 1, 1);
  assert.equal(first.kind, "done");
  replica.apply(ADD_ONE);
  assert.deepEqual(replica.add(session, 1, 1), first);
  assert.deepEqual(replica.add(session, 1, 1), first);
  assert.equal(replica.executed(), 2);
});

test("K4: refusals that a session stores have the same text in every build", () => {
  const replica = new Replica();
  const session = replica.open();
  let sequence = 0;
  const messageOf = (command: Command): string => {
    sequence++;
    const tag = { session, sequence, lowestUnanswered: sequence };
    const result = replica.apply(command, tag);
    assert.ok(result.kind === "refused", command.kind);
    assert.deepEqual(replica.apply(command, tag), result, "the session does not store the result");
    return result.message;
  };
  const pause = (from: number): Command => {
    const labels = Array.from({ length: OPERATIONS_MAX }, (_, place) => from + place);
    return { kind: "set-membership-policy", automatic: undefined, pause: labels, readmit: [] };
  };
  const large = [1, 2, 3, 4, 5].map((byte) => Uint8Array.of(byte));
  for (const key of large) {
    replica.apply({ kind: "put", key, value: new Uint8Array(OLD_VALUE_BYTES_MAX) });
  }
  for (let i = 0; i < OPERATIONS_MAX; i++) {
    replica.apply({ kind: "put", key: Uint8Array.of(107, i >> 8, i), value: KEY });
  }
  for (let from = 1; from < PAUSED_LABELS_MAX; from += OPERATIONS_MAX) replica.apply(pause(from));
  for (let label = 1; label <= NODES_MAX; label++) {
    replica.apply({ kind: "set-node", label, address: "a:1" });
  }

  const everything: Command = { kind: "delete-range", from: new Uint8Array(0), to: undefined };
  assert.equal(
    messageOf(everything),
    "the range holds more than 1024 keys, allowed are 1024; nothing was deleted",
  );
  const deletes = large.map((key) => ({ kind: "delete" as const, key }));
  assert.equal(
    messageOf({
      kind: "transaction",
      conditions: [],
      // biome-ignore lint/suspicious/noThenProperty: the name of the branch, as in the command
      then: deletes,
      otherwise: [],
      returnPrevious: true,
    }),
    "the previous values have more than 4194304 bytes together, allowed are 4194304; nothing was executed",
  );
  assert.equal(
    messageOf(pause(PAUSED_LABELS_MAX + 1)),
    "more than 4096 labels would be paused, allowed are 4096",
  );
  assert.equal(
    messageOf({ kind: "set-node", label: NODES_MAX + 1, address: "a:1" }),
    "10000 nodes are recorded, allowed are 10000",
  );
});

test("K10: under any order, loss and repetition each sequence is executed at most once", async () => {
  const tags = fc.array(
    fc.record({
      session: fc.integer({ min: 0, max: 1 }),
      sequence: fc.integer({ min: 1, max: 9 }),
    }),
    { maxLength: 60 },
  );
  await fc.assert(
    fc.property(tags, fc.integer({ min: 0, max: 4 }), (list, lag) => {
      const replica = new Replica();
      const sessions = [replica.open(), replica.open()];
      const answers = new Map<string, CommandResult>();
      for (const { session, sequence } of list) {
        const before = replica.executed();
        const result = replica.add(
          sessions[session] as number,
          sequence,
          Math.max(1, sequence - lag),
        );
        const name = `${session}/${sequence}`;
        const earlier = answers.get(name);
        if (earlier !== undefined || result.kind === "refused") {
          assert.equal(replica.executed(), before, `${name} was executed again`);
        }
        if (earlier === undefined && result.kind === "done") answers.set(name, result);
        else if (result.kind === "done") assert.deepEqual(result, earlier);
        else assert.equal(reasonOf(result), "sequence-gone");
      }
      assert.equal(replica.executed(), answers.size);
    }),
  );
});

test("K11: a sequence below the lowest unanswered one is refused, never executed", () => {
  const replica = new Replica();
  const session = replica.open();
  replica.add(session, 1, 1);
  replica.add(session, 3, 3);
  assert.equal(reasonOf(replica.add(session, 1, 1)), "sequence-gone");
  assert.equal(reasonOf(replica.add(session, 2, 2)), "sequence-gone", "never seen, but given up");
  assert.equal(replica.executed(), 2);
});

test("K11: an answer too large to keep is refused on retry, not executed again", () => {
  const replica = new Replica();
  const session = replica.open();
  const large = { key: KEY, value: new Uint8Array(SESSION_ANSWER_BYTES_MAX) };
  replica.apply({ kind: "put", ...large });
  const tag: SessionTag = { session, sequence: 1, lowestUnanswered: 1 };
  const command: Command = { kind: "get-and-set", key: KEY, value: Uint8Array.of(2) };
  assert.equal(replica.apply(command, tag).kind, "done");
  assert.equal(reasonOf(replica.apply(command, tag)), "sequence-gone");
  assert.equal(replica.executed(), 2);
});

test("K12: a session keeps a bounded number of answers", () => {
  const replica = new Replica();
  const session = replica.open();
  assert.equal(replica.add(session, SESSION_WINDOW, 1).kind, "done");
  assert.equal(reasonOf(replica.add(session, SESSION_WINDOW + 1, 1)), "session-limit");
  assert.equal(replica.executed(), 1);
  assert.equal(
    replica.add(session, SESSION_WINDOW + 1, 2).kind,
    "done",
    "once the client moved on",
  );
});

test("K12: a session forgets the answers that its client does not ask for any more", () => {
  const replica = new Replica();
  const session = replica.open();
  for (let sequence = 1; sequence <= 1000; sequence++) {
    assert.equal(replica.add(session, sequence, sequence).kind, "done");
  }
  const bytes = replica.state.get(sessionKey(session));
  assert.ok(bytes !== undefined && bytes.length < 40, `the session has ${bytes?.length} bytes`);
});

test("K13: an unknown or expired session is refused, never executed", () => {
  const replica = new Replica();
  assert.equal(reasonOf(replica.add(99, 1, 1)), "session-expired");
  const session = replica.open();
  replica.nowMs += SESSION_TTL_MS - 1;
  assert.equal(replica.add(session, 1, 1).kind, "done");
  replica.nowMs += SESSION_TTL_MS - 1;
  assert.equal(replica.add(session, 2, 2).kind, "done", "each use starts its time anew");
  replica.nowMs += SESSION_TTL_MS;
  assert.equal(reasonOf(replica.add(session, 3, 3)), "session-expired");
  assert.equal(reasonOf(replica.add(session, 2, 2)), "session-expired", "answers are gone too");
  assert.equal(replica.executed(), 2);
});

test("K13: an expired session is refused although it is not swept yet", () => {
  const replica = new Replica();
  const sessions = Array.from({ length: 20 }, () => replica.open());
  replica.nowMs += SESSION_TTL_MS;
  assert.equal(reasonOf(replica.add(sessions[19] as number, 1, 1)), "session-expired");
  assert.equal(readCounters(replica.state).sessions, 16, "the sweep has not come to it");
  assert.equal(replica.executed(), 0);
});

test("K14: the replicated time never goes back, so an expired session stays expired", () => {
  const replica = new Replica();
  const session = replica.open();
  replica.nowMs += SESSION_TTL_MS;
  replica.apply(ADD_ONE);
  replica.nowMs = 0;
  assert.equal(reasonOf(replica.add(session, 1, 1)), "session-expired");
  assert.equal(readCounters(replica.state).elapsedMs, 1000 + SESSION_TTL_MS);
});

test("K12 K15: the table is bounded; expired sessions make room, a few per command", () => {
  const replica = new Replica();
  let kept = 0;
  for (let i = 0; i < SESSIONS_MAX; i++) kept = replica.open();
  replica.store.write(replica.state.changes());
  const revision = currentRevision(replica.state);
  const refusal = replica.apply(OPEN);
  assert.equal(reasonOf(refusal), "session-limit");
  assert.match(refusal.kind === "refused" ? refusal.message : "", /10000/);
  assert.equal(currentRevision(replica.state), revision);

  replica.nowMs += SESSION_TTL_MS - 1;
  assert.equal(replica.add(kept, 1, 1).kind, "done");
  replica.nowMs += 1;
  const step = new PendingState(replica.store);
  const bytes = encodeEnvelope({ command: OPEN, session: undefined, leaderTimeMs: replica.nowMs });
  assert.equal(applyEnvelope(step, bytes).kind, "applied");
  assert.equal(readCounters(step).sessions, SESSIONS_MAX - 4 + 1);
  assert.ok(step.changes().length <= 12, `${step.changes().length} changes by one command`);
});

test("K15: sweeping removes every expired session and no other", () => {
  const replica = new Replica();
  const sessions = Array.from({ length: 30 }, () => replica.open());
  replica.nowMs += SESSION_TTL_MS - 1;
  for (const session of sessions.slice(10, 20)) replica.add(session, 1, 1);
  replica.nowMs += 1;
  for (let i = 0; i < 8; i++) replica.apply(ADD_ONE);
  assert.equal(readCounters(replica.state).sessions, 10);
  for (const [place, session] of sessions.entries()) {
    const alive = place >= 10 && place < 20;
    assert.equal(replica.add(session, 2, 1).kind, alive ? "done" : "refused");
  }
  replica.nowMs += SESSION_TTL_MS;
  for (let i = 0; i < 3; i++) replica.apply(ADD_ONE);
  const counters = readCounters(replica.state);
  assert.deepEqual([counters.sessions, counters.sweepAtMs], [0, 0]);
  replica.store.write(replica.state.changes());
  const left = replica.store.scan({ from: Uint8Array.of(115), to: undefined, limit: 9 });
  assert.deepEqual(left, [], "no session and no row of the expiry index is left");
});

test("K6: the id of a session is the revision that opened it", () => {
  const replica = new Replica();
  replica.apply(ADD_ONE);
  assert.deepEqual(replica.apply(OPEN), { kind: "session", revision: 2, session: 2 });
});

test("an impossible session tag is refused as invalid", () => {
  const replica = new Replica();
  const session = replica.open();
  assert.equal(reasonOf(replica.add(session, 1, 2)), "invalid");
  assert.equal(reasonOf(replica.add(session, 0, 0)), "invalid");
  const tag: SessionTag = { session, sequence: 1, lowestUnanswered: 1 };
  assert.equal(reasonOf(replica.apply(OPEN, tag)), "invalid");
  assert.equal(replica.executed(), 0);
});

/** A replica at state level 3. */
function replicaOfLevel3(): Replica {
  const replica = new Replica();
  replica.apply({ kind: "report-state-level", level: 3, members: ["a"] });
  replica.apply({ kind: "raise-state-level", level: 3, members: ["a"] });
  return replica;
}

test("K63: a sequence belongs to one request, and is refused with other content", () => {
  const replica = replicaOfLevel3();
  const session = replica.open();
  const tag: SessionTag = { session, sequence: 1, lowestUnanswered: 1 };
  const first = replica.add(session, 1, 1);
  const other = replica.apply({ ...ADD_ONE, value: Uint8Array.of(2) } as Command, tag);
  assert.equal(reasonOf(other), "sequence-reused");
  assert.deepEqual(replica.add(session, 1, 1), first);
  const sameTwice = { ...tag, sequence: 2 };
  replica.apply(ADD_ONE, sameTwice);
  assert.equal(replica.executed(), 2, "the same content under another sequence is another request");
});

test("K64: of a transaction whose result is too large, a retry gets everything but the records", () => {
  const replica = replicaOfLevel3();
  const session = replica.open();
  replica.apply({ kind: "put", key: KEY, value: new Uint8Array(SESSION_ANSWER_BYTES_MAX) });
  const command: Command = {
    kind: "transact",
    conditions: [],
    success: [{ kind: "delete", keys: { key: KEY }, returnPrevious: true }],
    failure: [],
  };
  const tag: SessionTag = { session, sequence: 1, lowestUnanswered: 1 };
  const first = replica.apply(command, tag);
  assert.ok(first.kind === "transact" && first.isComplete);
  assert.deepEqual(replica.apply(command, tag), {
    ...first,
    isComplete: false,
    results: [{ kind: "delete", count: 1, previous: [] }],
  });
});

test("K65: a closed session makes room at once, and what comes later is refused", () => {
  const replica = replicaOfLevel3();
  const [first, second] = [replica.open(), replica.open()];
  replica.nowMs += SESSION_TTL_MS - 1;
  replica.apply({ kind: "report-state-level", level: 3, members: ["a"] });
  const close: Command = { kind: "close-session", session: first };
  assert.deepEqual(replica.apply(close), {
    kind: "done",
    revision: 1,
    count: 1,
    previous: undefined,
  });
  assert.equal(readCounters(replica.state).sessions, 1);
  assert.equal(reasonOf(replica.add(first, 1, 1)), "session-expired");
  assert.deepEqual(replica.apply(close), {
    kind: "done",
    revision: 1,
    count: 0,
    previous: undefined,
  });
  replica.apply({ kind: "close-session", session: second });
  replica.store.write(replica.state.changes());
  const left = replica.store.scan({ from: Uint8Array.of(115), to: undefined, limit: 9 });
  assert.deepEqual(left, [], "nothing is left of either");
});

test("K10: a replica that was restored after a compaction gives the first answer too", () => {
  const replica = replicaOfLevel3();
  const session = replica.open();
  const first = replica.add(session, 1, 1);
  replica.apply(ADD_ONE);
  replica.apply({ kind: "compact", revision: 3 });
  replica.apply({ kind: "sweep-history" });
  replica.store.write(replica.state.changes());

  const writer = new SnapshotChunkWriter(3);
  const reader = new SnapshotChunkReader();
  const snapshot = replica.store.snapshot();
  const restored = new Replica();
  while (!writer.finished) {
    restored.store.write([...reader.read(writer.chunk(snapshot.next(100)))]);
  }
  reader.finish();
  assert.deepEqual(restored.add(session, 1, 1), first);
  assert.equal(restored.executed(), 2);
});
