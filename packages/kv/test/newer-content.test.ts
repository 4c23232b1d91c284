import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import {
  applyEnvelope,
  type Command,
  encodeCommand,
  getRecord,
  limitsBy,
  VALUE_BYTES_MAX,
} from "../src/index.ts";
import { wrapCommand } from "../src/wire/envelope-codec.ts";
import { ROOT, SecuredState } from "./secured-state.ts";

const key = encodeUtf8("k");

/** Every place at which a command can hold a value. */
function commandsWith(value: Uint8Array): Command[] {
  const put = { kind: "put", key, value } as const;
  const inTxn = { ...put, lease: 0n, returnPrevious: true };
  const conditions = [
    { field: "value", comparison: "less", keys: { key }, operand: value },
  ] as const;
  const txn = { kind: "transact", conditions: [], success: [], failure: [] } as const;
  const leased = { ...put, kind: "leased-put", lease: 0n, ttlMs: 5_000, conditions: [] } as const;
  // biome-ignore lint/suspicious/noThenProperty: It is the name of the field, and no function.
  const legacy = { kind: "transaction", returnPrevious: true, conditions: [], then: [] } as const;
  return [
    put,
    { ...put, kind: "get-and-set" },
    { ...put, kind: "compare-and-set", expectedVersion: 2 },
    { kind: "batch", operations: [put] },
    { ...legacy, otherwise: [put] },
    { ...legacy, otherwise: [], conditions: [{ ...put, kind: "equal" }] },
    leased,
    { ...leased, value: key, conditions },
    { ...txn, conditions },
    { ...txn, success: [inTxn] },
    { ...txn, failure: [{ ...txn, success: [inTxn] }] },
    { kind: "fenced", lock: key, token: 1, command: put },
  ];
}

test("K115: a value above 1 MiB needs level 9, wherever a command holds it", () => {
  const [old, current] = [new SecuredState(8), new SecuredState(9)];
  for (const command of commandsWith(new Uint8Array(2 ** 20))) {
    assert.doesNotMatch(old.outcome(ROOT, command), /^(state-level|invalid)/);
  }
  for (const command of commandsWith(new Uint8Array(2 ** 20 + 1))) {
    assert.match(old.outcome(ROOT, command), /^state-level: .* needs state level 9/);
  }
  for (const command of commandsWith(new Uint8Array(VALUE_BYTES_MAX))) {
    assert.doesNotMatch(current.outcome(ROOT, command), /^(state-level|invalid)/);
  }
  assert.equal(getRecord(current.state, key)?.value.length, 1.5 * 2 ** 20);
});

test("K115: in an older format it is refused without a change, as builds of that format do", () => {
  const { state } = new SecuredState(8);
  const bytes = encodeCommand({ kind: "put", key, value: new Uint8Array(2 ** 20 + 1) });
  bytes[0] = 1;
  const before = state.changes();
  const outcome = applyEnvelope(state, wrapCommand(bytes, { elapsedMs: 1_000 }));
  assert.ok(outcome.kind === "applied" && outcome.result.kind === "refused");
  assert.deepEqual([outcome.result.reason, state.changes()], ["invalid", before]);
});

test("K115: history:compact allows only compaction, and cluster:operate includes it", () => {
  const rights = ["history:compact"] as const;
  const record = {
    kind: "role",
    name: "c",
    grants: [],
    rights,
    limits: limitsBy(() => 0),
  } as const;
  const old = new SecuredState(8);
  assert.match(old.outcome(ROOT, { kind: "put-auth-record", record }), /needs state level 9/);
  assert.equal(old.outcome(old.token("o", ["operator"]), { kind: "compact", revision: 1 }), "ok");

  const current = new SecuredState(9);
  current.store(record);
  const compact = { kind: "compact", revision: 1 } as const;
  const denied = current.outcome(current.token("w", ["writer"]), compact);
  assert.match(denied, /does not have the right history:compact/);
  const compactor = current.token("c", ["c"]);
  assert.equal(current.outcome(compactor, compact), "ok");
  const retention = { revisionsMax: 1, ageMaxMs: undefined, bytesMax: undefined };
  assert.match(
    current.outcome(compactor, { kind: "set-retention", ...retention }),
    /does not have the right cluster:operate/,
  );
});
