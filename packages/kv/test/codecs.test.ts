import assert from "node:assert/strict";
import { test } from "node:test";
import { DecodeError } from "@caucus/base";
import * as fc from "fast-check";
import { decodeCommand, encodeCommand, encodeEnvelope } from "../src/core/command-codec.ts";
import { OPERATIONS_MAX } from "../src/model/command.ts";
import { AUTH_RECORD, HOLDINGS_RECORD, QUOTAS_RECORD } from "../src/wire/auth-codec.ts";
import { openEnvelope, wrapCommand } from "../src/wire/envelope-codec.ts";
import { NewerFormatError } from "../src/wire/field-codec.ts";
import { decodeLease, encodeLease } from "../src/wire/lease-codec.ts";
import { PLACE_RECORD, QUEUE_RECORD } from "../src/wire/lock-codec.ts";
import { decodePrincipal, encodePrincipal } from "../src/wire/principal-codec.ts";
import { decodeEvents, decodeRecord, encodeRecord } from "../src/wire/record-codec.ts";
import { decodeResult, encodeResult } from "../src/wire/result-codec.ts";
import { decodeSession, encodeSession } from "../src/wire/session-codec.ts";
import {
  CONFIGURATION_RECORD,
  decodeCounters,
  encodeCounters,
  LEVELS_RECORD,
  MEMBERSHIP_RECORD,
  NODE_RECORD,
  POSITION_RECORD,
  RETENTION_RECORD,
} from "../src/wire/state-codec.ts";
import {
  anyBackupStatus,
  anyCommand,
  anyHistoryCommand,
  anyRecord,
  anyResult,
  anyRetention,
  anySessionTag,
} from "../testing/arbitraries.ts";
import { anyExpiry, anyLeaseCommand } from "../testing/lease-arbitraries.ts";
import { anyTransact, anyTransactResult } from "../testing/transact-arbitraries.ts";
import { anyAuthCommand, anyPrincipal } from "./auth-arbitraries.ts";

const [lock, lease, value] = [fc.uint8Array(), fc.bigInt(1n, 2n ** 64n - 1n), fc.uint8Array()];
const token = fc.maxSafeNat();
const anyLockCommand = fc
  .oneof(
    fc.record({ kind: fc.constant("acquire-lock"), lock, lease, value, mayWait: fc.boolean() }),
    fc.record({ kind: fc.constantFrom("confirm-claim", "release-lock"), lock, token, lease }),
    fc.record({ kind: fc.constant("withdraw-claim"), lock, token, lease, attempt: fc.nat() }),
    fc.record({ kind: fc.constant("proclaim"), lock, token, value }),
    fc.record({ kind: fc.constant("fenced"), lock, token, command: anyLeaseCommand }),
  )
  .map((command) => ({ ...command }));

const anyOfAll = fc.oneof(
  anyAuthCommand,
  anyLockCommand,
  anyCommand,
  anyHistoryCommand,
  anyRetention,
  anyBackupStatus,
  anyLeaseCommand,
  anyExpiry,
  anyTransact,
);

const maybePrincipal = fc.option(anyPrincipal, { nil: undefined });
const maybeTag = fc.option(anySessionTag, { nil: undefined });

const DECODERS: Readonly<Record<string, (bytes: Uint8Array) => unknown>> = {
  command: decodeCommand,
  envelope: openEnvelope,
  result: decodeResult,
  record: decodeRecord,
  counters: decodeCounters,
  position: POSITION_RECORD.decode,
  configuration: CONFIGURATION_RECORD.decode,
  session: decodeSession,
  node: NODE_RECORD.decode,
  membership: MEMBERSHIP_RECORD.decode,
  levels: LEVELS_RECORD.decode,
  retention: RETENTION_RECORD.decode,
  events: decodeEvents,
  lease: decodeLease,
  queue: QUEUE_RECORD.decode,
  place: PLACE_RECORD.decode,
  auth: AUTH_RECORD.decode,
  principal: decodePrincipal,
  quotas: QUOTAS_RECORD.decode,
  holdings: HOLDINGS_RECORD.decode,
};

test("K1: commands come back as they were, with and without a session", async () => {
  await fc.assert(
    fc.property(anyOfAll, maybeTag, (command, session) => {
      assert.deepEqual(decodeCommand(encodeCommand(command, session)), { command, session });
    }),
  );
});

const NO_STAMPS = { leaderTimeMs: 0, elapsedMs: 0, dateMs: 0 };
const anyStamps = fc.record({
  leaderTimeMs: fc.maxSafeNat(),
  elapsedMs: fc.maxSafeNat(),
  dateMs: fc.maxSafeNat(),
});

test("K1: the leader wraps the forwarded bytes, and that is the envelope", async () => {
  await fc.assert(
    fc.property(
      anyCommand,
      maybeTag,
      anyStamps,
      maybePrincipal,
      (command, session, stamps, who) => {
        const principal = who && encodePrincipal(who);
        assert.deepEqual(principal && decodePrincipal(principal), who);
        const encoded = encodeCommand(command, session);
        const wrapped = wrapCommand(encoded, stamps, principal);
        assert.deepEqual(wrapped, encodeEnvelope({ command, session, principal: who, ...stamps }));
        assert.deepEqual(openEnvelope(wrapped), {
          stamps: { ...stamps },
          principal,
          command: encoded,
        });
      },
    ),
  );
});

test("K31: fields of the envelope that this build does not know are skipped", () => {
  const command = encodeCommand({ kind: "open-session" });
  const time = [1, 8, 7, 0, 0, 0, 0, 0, 0, 0];
  const opened = openEnvelope(
    Uint8Array.of(2, 3, ...time, 3, 1, 65, 200, 1, 2, 66, 67, ...command),
  );
  assert.deepEqual(opened, {
    stamps: { ...NO_STAMPS, leaderTimeMs: 7 },
    principal: undefined,
    command,
  });
  for (const fields of [
    [2, 2, 1, 65, ...time],
    [1, 1, 7, 0, 0, 0, 0, 0, 0, 0, 0],
  ]) {
    assert.throws(() => openEnvelope(Uint8Array.of(2, ...fields, ...command)), DecodeError);
  }
});

test("K31: an envelope of Caucus 0.1.0 is still read", () => {
  const command = encodeCommand({ kind: "open-session" });
  const bytes = Uint8Array.of(1, 2, 1, 0, 0, 0, 0, 0, 0, ...command);
  assert.deepEqual(openEnvelope(bytes), {
    stamps: { ...NO_STAMPS, leaderTimeMs: 258 },
    principal: undefined,
    command,
  });
});

test("K1: results, records and sessions come back as they were", async () => {
  await fc.assert(
    fc.property(fc.oneof(anyResult, anyTransactResult), anyRecord, (result, record) => {
      assert.deepEqual(decodeResult(encodeResult(result)), result);
      assert.deepEqual(decodeRecord(encodeRecord(record)), record);
      const policy = { automatic: true, paused: [2, 9, 2 ** 40] };
      assert.deepEqual(MEMBERSHIP_RECORD.decode(MEMBERSHIP_RECORD.encode(policy)), policy);
      const reports = new Map([["ab", 2]]);
      assert.deepEqual(LEVELS_RECORD.decode(LEVELS_RECORD.encode(reports)), reports);
      const lease = { ttlMs: 2 ** 40, remainingMs: 3, grant: 200, keys: 0, owner: "é" };
      for (const jwtRoles of [[], ["a", "b"]]) {
        for (const onlyKey of [undefined, Uint8Array.of(0, 7)]) {
          for (const keyBytes of [0, 300]) {
            const whole = { ...lease, jwtRoles, onlyKey, keyBytes };
            assert.deepEqual(decodeLease(encodeLease(whole)), whole);
          }
        }
      }
      for (const level of [2, 3, 5]) {
        const owner = level < 5 ? "" : "token:a";
        const [request, expiryRowMs] = level === 2 ? [0, 0] : [7, 9];
        const answers = new Map([[3, { request, result: encodeResult(result) }]]);
        const session = { lastUsedMs: 5, lowestUnanswered: 2, expiryRowMs, answers, owner };
        assert.deepEqual(decodeSession(encodeSession(session, level)), session);
      }
    }),
  );
});

test("K2: any bytes are decoded or refused with DecodeError, nothing else", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 64 }), fc.boolean(), (bytes, plausible) => {
      if (plausible && bytes.length > 1) bytes[0] = 1;
      for (const [name, decode] of Object.entries(DECODERS)) onlyDecodeError(name, decode, bytes);
    }),
    { numRuns: 2000 },
  );
});

test("K2: truncated commands and results are refused with DecodeError", async () => {
  await fc.assert(
    fc.property(
      anyOfAll,
      maybeTag,
      fc.oneof(anyResult, anyTransactResult),
      (command, session, result) => {
        const envelope = encodeEnvelope({ command, session, leaderTimeMs: 1 });
        for (let length = 0; length < envelope.length; length++) {
          const cut = envelope.subarray(0, length);
          assert.throws(() => decodeCommand(openEnvelope(cut).command), DecodeError);
        }
        const encoded = encodeResult(result);
        for (let length = 0; length < encoded.length; length++) {
          if (result.kind === "refused" || encoded.length > 100) continue;
          onlyDecodeError("result", decodeResult, encoded.subarray(0, length));
        }
        const longer = Uint8Array.of(...envelope, 0);
        assert.throws(() => decodeCommand(openEnvelope(longer).command), DecodeError);
      },
    ),
  );
});

test("K2: a count of operations is checked before anything is read", () => {
  const operations = Array.from({ length: OPERATIONS_MAX + 1 }, () => ({
    kind: "delete" as const,
    key: Uint8Array.of(1),
  }));
  assert.throws(() => decodeCommand(encodeCommand({ kind: "batch", operations })), {
    name: "DecodeError",
    message: "there must be at most 1024 operations, not 1025",
  });
  assert.throws(() => decodeCommand(Uint8Array.of(1, 0, 4, 0xff, 0xff, 0xff, 0x7f)), DecodeError);
});

test("K3: a newer format is refused with the number found and the newest known", () => {
  // A principal has no version of its own: it goes by the state level.
  const { principal: _, ...versioned } = DECODERS;
  for (const [name, decode] of Object.entries(versioned)) {
    assert.throws(
      () => decode(Uint8Array.of(18, 0, 0)),
      (error: unknown) => {
        const newest =
          { command: 17, envelope: 2, events: 2, counters: 16, record: 3, session: 3, lease: 5 }[
            name
          ] ?? 1;
        assert.ok(error instanceof NewerFormatError && error instanceof DecodeError, name);
        assert.match(error.message, new RegExp(`format version 18, but .* up to ${newest}$`));
        assert.deepEqual([error.found, error.newest], [18, newest]);
        return true;
      },
    );
    assert.throws(
      () => decode(Uint8Array.of(0, 0, 0)),
      /format version 0, but versions start at 1/,
    );
  }
});

test("the bytes of docs/wire/kv.md are the bytes", () => {
  const text = (characters: string): Uint8Array => new TextEncoder().encode(characters);
  const envelope = encodeEnvelope({
    leaderTimeMs: 0x0102,
    session: { session: 300, sequence: 2, lowestUnanswered: 1 },
    command: { kind: "put", key: text("k"), value: text("vv") },
  });
  assert.equal(
    envelope.toHex(),
    "02 01 01 08 0201000000000000 01 01 ac02 02 01 01 01 6b 02 7676".replaceAll(" ", ""),
  );
  const policy = { automatic: true, pause: [3], readmit: [] };
  assert.equal(
    encodeCommand({ kind: "set-membership-policy", ...policy }).toHex(),
    "02000a01010300",
    "a command has the lowest format that knows its kind",
  );
  const record = { createRevision: 1, modRevision: 3, version: 2, lease: 0n, value: text("v") };
  assert.equal(encodeRecord(record).toHex(), "010103020076");
  const done = { kind: "done" as const, revision: 3, count: 1, previous: record };
  assert.equal(encodeResult(done).toHex(), "010103010106010103020076");
  const times = { elapsedMs: 128, dateMs: 7 };
  const history = {
    compactedRevision: 1,
    sweptRevision: 1,
    sweptPart: 5,
    revisions: 2,
    bytes: 128,
  };
  const counters = {
    revision: 3,
    ...times,
    sessions: 0,
    sweepAtMs: 0,
    nodes: 2,
    lastSession: 9,
    history,
    leases: { count: 3, lastGrant: 4 },
    auth: { version: 0, records: 0, isRequired: false, hasQuotas: false },
  };
  assert.equal(encodeCounters({ level: 1, ...counters }).toHex(), "01038001000002");
  assert.equal(encodeCounters({ level: 2, ...counters }).toHex(), "0203800100000207");
  assert.equal(
    encodeCounters({ level: 3, ...counters }).toHex(),
    "03038001000002070901010502" + "80010304",
  );
  assert.equal(
    encodeCommand({ kind: "raise-state-level", level: 2, members: ["ab"] }).toHex(),
    "02000c0201026162",
    "these bytes stay, whatever comes",
  );
});

function onlyDecodeError(
  name: string,
  decode: (bytes: Uint8Array) => unknown,
  bytes: Uint8Array,
): void {
  try {
    decode(bytes);
  } catch (error) {
    assert.ok(error instanceof DecodeError, `${name} threw ${error}`);
  }
}
