import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import * as fc from "fast-check";
import {
  applyEnvelope,
  authorize,
  type Command,
  encodeCommand,
  findLapsedClaims,
  getRecord,
  type KeyOperation,
  limitsBy,
  onKeys,
  type Principal,
  SESSION_TTL_MS,
  type Txn,
  VERBS,
  wrapCommand,
} from "../src/index.ts";
import { grant, put, ROOT, SecuredState } from "./secured-state.ts";

const [a, b, value, lock] = [
  encodeUtf8("a/x"),
  encodeUtf8("b/x"),
  encodeUtf8("v"),
  encodeUtf8("a"),
];
const GRANT = { kind: "grant-lease", lease: 7n, ttlMs: 5_000 } as const;
const REVOKE = { kind: "end-lease", lease: 7n, expiredGrant: undefined } as const;
const ACQUIRE = { kind: "acquire-lock", lock, lease: 7n, value, mayWait: true } as const;
const PUT = { kind: "put", key: a, value, lease: 0n, returnPrevious: false } as const;
const LEASED = {
  kind: "leased-put",
  key: a,
  value,
  lease: 7n,
  ttlMs: undefined,
  conditions: [],
} as const;

/** Hides an operation in a branch that does not run, one level down. */
function nested(operation: KeyOperation): Txn {
  const inner = { kind: "transact", conditions: [], success: [], failure: [operation] } as const;
  return { ...inner, success: [{ ...PUT, key: encodeUtf8("a/first") }, inner], failure: [] };
}

test("K81: no part of a command gets around its rights, and nothing of a refused one is applied", () => {
  const secured = new SecuredState(8);
  const w = secured.user("w", grant("a/", "write"));
  const onB = [{ keys: { key: b }, field: "version", comparison: "equal", operand: 0 }] as const;
  const old = {
    kind: "transaction",
    conditions: [],
    // biome-ignore lint/suspicious/noThenProperty: the command has this field
    then: [],
    otherwise: [],
    returnPrevious: false,
  } as const;
  const attacks: readonly (readonly [Command, string])[] = [
    [put("b/x"), 'write the key "b/x"'],
    [{ kind: "delete", key: a }, 'delete the key "a/x"'],
    [{ kind: "delete-range", from: a, to: undefined }, 'delete the keys from "a/x" on'],
    [{ kind: "batch", operations: [put("a/x"), put("b/x")] }, 'write the key "b/x"'],
    [{ kind: "get-and-set", key: a, value }, 'read the key "a/x"'],
    [{ kind: "compare-and-set", key: a, value, expectedVersion: 3 }, 'read the key "a/x"'],
    [{ ...old, otherwise: [put("b/x")] }, 'write the key "b/x"'],
    [{ ...old, otherwise: [put("a/x")], returnPrevious: true }, 'read the key "a/x"'],
    [{ ...old, conditions: [{ kind: "exists", key: b }] }, 'read the key "b/x"'],
    [nested({ ...PUT, key: b }), 'write the key "b/x"'],
    [nested({ ...PUT, returnPrevious: true }), 'read the key "a/x"'],
    [nested({ ...PUT, lease: 7n }), 'delete the key "a/x"'],
    [nested({ kind: "delete", keys: { key: b }, returnPrevious: false }), 'delete the key "b/x"'],
    [
      nested({ kind: "get", keys: { key: a }, revision: 1, returns: "count", limit: 0 }),
      'read the key "a/x"',
    ],
    [nested({ kind: "transact", conditions: onB, success: [], failure: [] }), 'read the key "b/x"'],
    [{ ...LEASED, ttlMs: 1_000 }, 'delete the key "a/x"'],
    [{ kind: "fenced", lock, token: 2, command: put("b/x") }, 'write the key "b/x"'],
    [{ kind: "fenced", lock, token: 2, command: put("a/x") }, 'read the keys that begin with "a/"'],
    [ACQUIRE, 'lock the keys that begin with "a/"'],
    [{ ...REVOKE, expiredGrant: 1 }, "do this: it takes the cluster's secret"],
    [
      { kind: "expire-leases", leases: [{ lease: 7n, grant: 1 }] },
      "do this: it takes the cluster's secret",
    ],
  ];
  const before = secured.state.changes();
  for (const [command, what] of attacks) {
    assert.equal(secured.outcome(w, command), `permission-denied: token:w may not ${what}`);
  }
  assert.deepEqual(secured.state.changes(), before);
  assert.equal(secured.outcome(w, nested(PUT)), "ok");
});

test("K81: a range is allowed exactly if each key in it is", async () => {
  const anyRange = fc.tuple(fc.integer({ min: 1, max: 8 }), fc.integer({ min: 1, max: 4 }));
  const rangeOf = ([from, length]: [number, number]) => ({
    from: Uint8Array.of(from),
    to: from + length > 9 ? undefined : Uint8Array.of(from + length),
  });
  const keysOf = ([from, length]: [number, number]): number[] =>
    Array.from({ length }, (_, place) => Math.min(9, from + place));
  await fc.assert(
    fc.property(fc.array(anyRange, { maxLength: 5 }), anyRange, (granted, wanted) => {
      const secured = new SecuredState();
      const r = secured.user(
        "r",
        ...granted.map((each) => ({ ...grant("", "read"), ...rangeOf(each) })),
      );
      const view = { state: secured.state, ...secured.state.counters };
      assert.equal(
        authorize(view, r, [onKeys("read", rangeOf(wanted))]) === undefined,
        keysOf(wanted).every((key) => granted.flatMap(keysOf).includes(key)),
      );
    }),
    { numRuns: 500 },
  );
});

test("K80: each entry is judged by the rights and the date at its own place in the log", () => {
  const secured = new SecuredState();
  const w = secured.user("w", grant("a/", "write"));
  const mortal = secured.token("w", ["w"], { expiresAtMs: 1_000 });
  const jwt: Principal = { kind: "jwt", name: "ann", roles: ["w", "unknown"], expiresAtMs: 2_000 };
  const certificate: Principal = { kind: "certificate", name: "ann", expiresAtMs: 2_000 };
  const reasons = (dateMs: number): string =>
    [w, mortal, jwt, certificate]
      .map((who) => secured.outcome(who, put("a/x"), { dateMs }).split(/[-:]/)[0])
      .join();
  assert.equal(reasons(999), "ok,ok,ok,permission");
  secured.store({ kind: "user", name: "cert:ann", roles: ["w"], isDisabled: false });
  assert.equal(reasons(1_000), "ok,expired,ok,ok");
  secured.revoke(w);
  secured.store({ kind: "user", name: "jwt:ann", roles: [], isDisabled: true });
  assert.equal(reasons(1_000), "invalid,expired,invalid,ok");
  secured.role("w", []);
  assert.equal(reasons(1_000), "invalid,expired,invalid,permission");
  assert.equal(reasons(2_000), "invalid,expired,invalid,expired");
});

test("K82: without a principal, nobody ever manages rights, and nobody writes after the switch", () => {
  const secured = new SecuredState();
  const record = { kind: "user", name: "cert:me", roles: ["admin"], isDisabled: false } as const;
  assert.match(secured.outcome(undefined, { kind: "put-auth-record", record }), /^no-credential/);
  assert.match(secured.outcome(undefined, { kind: "require-auth" }), /^no-credential/);
  assert.equal(secured.outcome(undefined, put("a/x")), "ok");
  secured.apply({ kind: "member" }, { kind: "require-auth" });
  assert.match(secured.outcome(undefined, put("a/x")), /^no-credential/);
  const invitation = secured.token("i", ["admin"], { isInvitation: true });
  assert.match(secured.outcome(invitation, put("a/x")), /^invalid-credential/);
});

test("K82: below state level 5, a principal means nothing, like in builds that can't read it", () => {
  const entry = wrapCommand(encodeCommand(put("a/x")), {}, Uint8Array.of(99));
  for (const level of [4, 5]) {
    const secured = new SecuredState(level);
    applyEnvelope(secured.state, entry);
    assert.equal(getRecord(secured.state, a) !== undefined, level === 4);
    const hidden = { kind: "fenced", lock, token: 2, command: { kind: "require-auth" } } as const;
    assert.match(secured.outcome(ROOT, hidden), level === 4 ? /^state-level/ : /^lock-lost/);
  }
});

test("K83: leases, claims and sessions are their user's, whichever of its tokens it shows", () => {
  const secured = new SecuredState();
  const owner = secured.token("owner", ["writer"]);
  const [same, other] = [secured.token("owner", ["writer"]), secured.token("other", ["writer"])];
  for (const command of [GRANT, ACQUIRE, { kind: "open-session" } as const])
    secured.apply(owner, command);
  const session = { session: 1, sequence: 1, lowestUnanswered: 1 };
  assert.equal(secured.outcome(owner, put("b/x"), { session }), "ok");
  assert.match(secured.outcome(other, put("b/x"), { session }), /does not own session 1/);
  const uses: readonly Command[] = [
    LEASED,
    nested({ ...PUT, lease: 7n }),
    ACQUIRE,
    { kind: "proclaim", lock, token: 2, value },
    { kind: "release-lock", lock, token: 2, lease: 7n },
    { kind: "close-session", session: 1 },
    REVOKE,
  ];
  for (const command of uses) {
    assert.match(secured.outcome(other, command), /token:other does not own/);
    assert.equal(secured.outcome(same, command), "ok");
  }
  assert.match(secured.outcome(secured.token("r", ["reader"]), GRANT), /may not have leases/);
});

test("K83: the leases and sessions of a user are limited, and each one that ends makes room", () => {
  const secured = new SecuredState();
  secured.role("few", [], { limits: limitsBy(() => 1) });
  const user = secured.token("u", ["writer", "few"]);
  const open = { kind: "open-session" } as const;
  assert.equal(secured.outcome(user, GRANT), "ok");
  assert.equal(
    secured.outcome(user, { ...LEASED, lease: 0n, ttlMs: 1_000 }),
    "quota: token:u has 1 leases, allowed are 1",
  );
  assert.equal(secured.outcome(secured.token("boss", ["admin"]), REVOKE), "ok");
  assert.equal(secured.outcome(user, GRANT), "ok");
  assert.equal(secured.outcome(user, open), "ok");
  assert.match(secured.outcome(user, open), /^quota/);
  secured.apply(user, { kind: "close-session", session: 1 });
  assert.equal(secured.outcome(user, open), "ok");
  assert.equal(secured.outcome(user, open, { elapsedMs: SESSION_TTL_MS }), "ok");
});

test("a claim lapses when no credential of its owner could make it any more", () => {
  const secured = new SecuredState();
  const first = secured.user("u", grant("a/", ...VERBS));
  const second = secured.token("u", ["u"]);
  const jwt: Principal = { kind: "jwt", name: "ann", roles: ["u"], expiresAtMs: 1 };
  for (const [who, lease] of [
    [first, 1n],
    [jwt, 2n],
    [ROOT, 3n],
  ] as const) {
    for (const command of [GRANT, ACQUIRE]) secured.apply(who, { ...command, lease });
  }
  const lapsed = (): bigint[] => {
    const view = { state: secured.state, auth: secured.state.counters.auth, dateMs: 5 };
    return findLapsedClaims(view, new Map([["u", [first.id, second.id]]])).releases.map(
      ({ lease }) => lease,
    );
  };
  secured.apply(first, { ...LEASED, lease: 1n, key: encodeUtf8(`a/${"x".repeat(1_100)}/1`) });
  const promoted = { ...jwt, roles: ["writer"], name: "bob" };
  secured.apply({ ...promoted, roles: ["u"] }, GRANT);
  assert.equal(secured.outcome(promoted, { ...ACQUIRE, lock: b }), "ok");
  secured.revoke(first);
  assert.deepEqual(lapsed(), []);
  secured.revoke(second);
  assert.deepEqual(lapsed(), [1n]);
  secured.role("u", [grant("a/", "read", "write")]);
  assert.deepEqual(lapsed(), [1n, 2n]);
});
