import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { applyEnvelope, type Command, encodeEnvelope, PendingState } from "@caucus/kv";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import type { MemberContext } from "../member-job.ts";
import { type ClusterDisks, freeBytesOfQuorum, type MemberDisk } from "./disk-rules.ts";
import { HistoryFallback } from "./history-fallback.ts";

type Disk = Partial<MemberDisk>;

const MINUTE_MS = 60_000;
const LEVEL = { level: 12, members: ["a"] };
const PLENTY: Disk = {};
const SMALL: Disk = { copyingBytesMax: 100 };
const FULL: Disk = { state: "full", copyingBytesMax: 2 ** 30 };
const LOW: Disk = { state: "low", copyingBytesMax: 2 ** 32 };
const RESTARTING: Disk = { lastContactMs: MINUTE_MS };
const GONE: Disk = { lastContactMs: 6 * MINUTE_MS };

function disksOf(voters: readonly Disk[], learners: readonly Disk[] = []): ClusterDisks {
  const members = [...voters, ...learners].map(
    (disk, at): MemberDisk => ({
      key: `${at}`,
      state: "ok",
      lastContactMs: 0,
      matchIndex: 0,
      ...disk,
    }),
  );
  const keys = members.slice(0, voters.length).map(({ key }) => key);
  return { configuration: { ...EMPTY_CONFIGURATION, voters: keys }, members, reachableMs: 1_000 };
}

/** A leader whose history has about 10 KB. */
function leaderWith(...commands: readonly Command[]) {
  const state = new PendingState({ get: () => undefined, scan: () => [] });
  const apply = (command: Command): void => {
    const outcome = applyEnvelope(state, encodeEnvelope({ command, session: undefined }));
    assert.ok(outcome.kind === "applied" && outcome.result.kind !== "refused", command.kind);
  };
  apply({ kind: "report-state-level", ...LEVEL });
  apply({ kind: "raise-state-level", ...LEVEL });
  for (const command of commands) apply(command);
  for (let count = 0; count < 10; count++)
    apply({ kind: "put", key: Uint8Array.of(1), value: new Uint8Array(1_000) });
  const lines: string[] = [];
  const note = (line: string): void => void lines.push(line);
  const logger = { ...silentLogger, info: note, warn: note };
  const fallback = new HistoryFallback({
    logger,
    state: state as unknown as MemberContext["state"],
  });
  return { apply, fallback, lines };
}

const SERVES_ETCD: Command = { kind: "set-client-address", member: "a", address: "a:2379" };
const CHOICE: Command = { kind: "set-retention", revisionsMax: 5, ageMaxMs: 0, bytesMax: 0 };

test("N340: the default falls back only if no majority has as much free space as the history takes", () => {
  const cases: readonly (readonly [boolean, string, ClusterDisks])[] = [
    [true, "a single small disk", disksOf([SMALL])],
    [true, "two of three", disksOf([PLENTY, SMALL, SMALL])],
    [true, "one of two, without which nothing is committed", disksOf([PLENTY, SMALL])],
    [true, "full disks, whatever they have left", disksOf([PLENTY, FULL, FULL])],
    [true, "a small disk that has long been needed", disksOf([PLENTY, SMALL, GONE])],
    [false, "one full voter", disksOf([FULL, PLENTY, PLENTY])],
    [false, "one full voter while another restarts", disksOf([PLENTY, FULL, RESTARTING])],
    [false, "a laptop", disksOf([LOW, LOW, LOW])],
    [false, "full learners", disksOf([PLENTY], [FULL, FULL])],
    [false, "a voter that is down", disksOf([LOW, LOW, GONE])],
    [false, "a leader that hears nobody", disksOf([PLENTY, GONE, GONE])],
  ];
  for (const [isExpected, name, disks] of cases) {
    const { fallback } = leaderWith(SERVES_ETCD);
    fallback.look(disks, 0);
    assert.equal(fallback.isInForce, isExpected, name);
  }
});

test("N340: what deletions have ever taken is no free space", () => {
  assert.equal(freeBytesOfQuorum(disksOf([{ copyingBytesMax: 5_100 }]), 5_000), 100);
});

test("N340: a history at the limit changes the policy once, and again after it has fitted for five minutes", () => {
  const { fallback, lines } = leaderWith(SERVES_ETCD);
  for (let minute = 0; minute <= 10; minute++) {
    fallback.look(disksOf([minute % 2 === 0 ? SMALL : LOW]), minute * MINUTE_MS);
    assert.ok(fallback.isInForce);
  }
  fallback.look(disksOf([LOW]), 15 * MINUTE_MS - 1);
  assert.ok(fallback.isInForce);
  for (const minute of [15, 30]) fallback.look(disksOf([LOW]), minute * MINUTE_MS);
  assert.ok(!fallback.isInForce);
  assert.equal(lines.length, 2);
  assert.match(lines.join("\n"), /falls back to an hour.*\n.*fits the disks again/);
});

test("N341: neither a chosen retention falls back, nor the default that is an hour anyway", () => {
  for (const { fallback, lines } of [leaderWith(SERVES_ETCD, CHOICE), leaderWith()]) {
    fallback.look(disksOf([FULL]), 0);
    assert.deepEqual([fallback.isInForce, lines], [false, []]);
  }
  const { apply, fallback } = leaderWith(SERVES_ETCD);
  fallback.look(disksOf([FULL]), 0);
  apply(CHOICE);
  fallback.look(disksOf([FULL]), 1);
  assert.ok(!fallback.isInForce);
});
