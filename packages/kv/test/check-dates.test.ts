/** The dates of checks, and the events of their changes, from state level 16 on. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HEAD_KEY, instanceKey, readInstance } from "../src/core/registry/registry-records.ts";
import {
  type Check,
  type CheckStatus,
  checkRecord,
  FEED_START,
  type RegistryCommand,
  readFeedPage,
  readRegistryEvent,
  readRegistryHead,
  readRegistryNode,
  restoreState,
  undatedRows,
} from "../src/index.ts";
import { claim, register, ttl } from "./registry-commands.ts";
import { ROOT, SecuredState } from "./secured-state.ts";

const WEB = { node: "a", id: "w", service: "web" } as const;
const NODE = { node: "a", id: "", service: "" } as const;

const manual = (id: string, status: CheckStatus, output = ""): Check =>
  ttl(id, { type: "manual", status, output });
const web = (...checks: Check[]) => register("a", "w", "web", { checks });
const set = (check: Check, subject: typeof WEB | typeof NODE = WEB): RegistryCommand => {
  return { kind: "set-check", ...subject, checkId: check.id, check };
};
const entry = (...checks: Check[]): RegistryCommand => ({
  kind: "register-entry",
  node: "a",
  external: undefined,
  instance: undefined,
  checks: checks.map((check) => ({ ...WEB, check })),
});

function registry(level = 16) {
  const secured = new SecuredState(level);
  const { state } = secured;
  /** Returns the events that the command has made. */
  const run = (dateMs: number, command: RegistryCommand): string[] => {
    const before = readRegistryHead(state).index;
    assert.equal(secured.outcome(ROOT, command, { dateMs }), "ok");
    return Array.from({ length: readRegistryHead(state).index - before }, (_, at) => {
      const event = readRegistryEvent(state, before + at + 1);
      return `${event?.type}: ${event?.reason}`;
    });
  };
  const report = (dateMs: number, ...given: [string, CheckStatus, string?][]): string[] => {
    const results = given.map(([id, status, output = ""]) => ({ id, status, output }));
    const ifIndex = readInstance(state, "a", "w")?.modifyIndex ?? 0;
    const reports = [{ id: "w", ifIndex, results, removal: undefined }];
    return run(dateMs, { kind: "report-checks", node: "a", reports });
  };
  const dates = () =>
    [readRegistryNode(state, "a"), readInstance(state, "a", "w")].flatMap(
      (record) => record?.checks.map(({ sinceMs }) => sinceMs) ?? [],
    );
  const raise = () => {
    for (const kind of ["report-state-level", "raise-state-level"] as const)
      secured.apply(ROOT, { kind, level: 16, members: ["a"] });
  };
  run(0, claim("a"));
  return { dates, raise, report, run, state };
}

test("K203: a check has the date of the entry that gave it its status, whichever command that had", () => {
  const withService = (check: Check): RegistryCommand => ({
    ...(entry() as Extract<RegistryCommand, { kind: "register-entry" }>),
    instance: { registration: web(check).registration, replaces: "" },
  });
  for (const command of [web, withService, entry, set, (check: Check) => set(check, NODE)]) {
    const { dates, run } = registry();
    run(1, web());
    const seen = (["passing", "critical", "critical", "passing"] as const).map((status, at) => {
      const events = run(10 + at, command(manual("c", status)));
      return [...dates(), ...events];
    });
    assert.deepEqual(seen, [
      [10, "passing: check c is passing"],
      [11, "critical: check c is critical"],
      [11],
      [13, "passing: check c is passing"],
    ]);
  }
});

test("K203: only a new status makes a new date", () => {
  const { dates, report, run, state } = registry();
  run(1, set(ttl("n"), NODE));
  run(2, web(ttl("c"), manual("m", "warning")));
  report(3, ["c", "critical", "the first reason"]);
  run(4, set(manual("m", "warning", "other words")));
  const checks = [ttl("c", { intervalMs: 5_000, status: "passing" }), manual("m", "warning")];
  run(5, register("a", "w", "web", { port: 81, checks }));
  for (const subject of [WEB, NODE])
    for (const reason of ["repairs", undefined])
      run(6, { kind: "set-maintenance", ...subject, reason });
  const version = () => readRegistryNode(state, "a")?.version ?? 0;
  const down = { state: "down", downAtMs: 7, silentMs: 0 } as const;
  assert.deepEqual(run(7, { kind: "mark-node", node: "a", ifVersion: version(), ...down }), [
    "down: it has fallen silent",
  ]);
  assert.deepEqual(run(8, claim("a", version())), ["up: it has started"]);
  assert.deepEqual(dates(), [1, 2, 2]);
  report(9, ["c", "passing"]);
  assert.deepEqual(dates(), [1, 9, 2]);
  run(10, { ...register("a", "w", "db", { checks }), replaces: "web" });
  assert.deepEqual(dates(), [1, 10, 10], "an instance of another service is a new one");
});

test("K203: a status from before level 16, or before the first date, has none, also after a return", () => {
  const undated = registry();
  undated.run(0, web(ttl("c")));
  assert.deepEqual(undated.dates(), [undefined]);

  const { dates, raise, report, run, state } = registry(15);
  run(1, set(ttl("old"), NODE));
  run(1, web(ttl("c"), ttl("d")));
  assert.equal(state.get(instanceKey("a", "w"))?.[0], 1);
  raise();
  run(2, set(ttl("new"), NODE));
  report(3, ["c", "critical", "why"], ["d", "passing"]);
  const expected = [undefined, 2, undefined, 3];
  assert.deepEqual(dates(), expected);
  run(4, { kind: "remove-node", node: "a", ifVersion: 0, reason: "" });
  for (const row of state.scan({ from: HEAD_KEY, to: undefined, limit: 99 })) checkRecord(row);
  const { definition } = claim("a") as Extract<RegistryCommand, { kind: "claim-node" }>;
  run(5, { kind: "restore-node", definition });
  assert.deepEqual(dates(), expected);
  restoreState(state, { origin: "old", nowMs: 6, revokesTokens: false });
  assert.deepEqual(dates(), expected);
});

test("K204: one event names all checks that have changed, and first one that causes the status", () => {
  const { dates, report, run } = registry();
  run(1, web(ttl("a"), ttl("b"), ttl("c")));
  assert.deepEqual(
    [
      report(2, ["a", "passing", "fine\n"], ["b", "passing"], ["c", "passing"]),
      report(3, ["a", "warning", "slow"], ["c", "critical", "full"]),
      report(4, ["a", "passing"]),
      run(5, entry(manual("a", "warning"), manual("b", "critical"), manual("a", "critical"))),
      run(6, web(ttl("a"), ttl("b"))),
      run(7, web(manual("d", "passing"), ttl("a"))),
      run(8, { kind: "set-check", ...WEB, checkId: "a", check: undefined }),
    ],
    [
      ["passing: check a is passing: fine; check b is passing; check c is passing"],
      ["critical: check c is critical: full; check a is warning: slow"],
      ["critical: check c is still critical: full; check a is passing"],
      ["critical: check a is critical; check b is critical"],
      ["changed: check a was redefined; check b was redefined; check c was removed"],
      ["critical: check a is still critical; check d is passing; check b was removed"],
      ["passing: check a was removed"],
    ],
  );
  assert.deepEqual(dates(), [7]);
});

test("K204: long outputs push no name out of a reason, and names beyond its limit are counted", () => {
  const { run } = registry();
  run(1, web());
  const all = (prefix: string, output: string) =>
    Array.from({ length: 16 }, (_, at) => manual(`${prefix}${at}`, "critical", output));
  const [talkative = ""] = run(2, web(...all("service:web:", "😀".repeat(256))));
  assert.equal(talkative.match(/check service:web:\d+ is critical: (😀){12}(;|$)/gu)?.length, 16);
  const [long = ""] = run(3, web(...all("x".repeat(490), "")));
  assert.match(long, /^critical: check x{490}0 is critical; and 31 more$/);
});

test("below level 16, the checks of one entry are a change each, in the words of 0.10.0", () => {
  const { dates, run } = registry(15);
  run(1, web());
  assert.deepEqual(run(2, entry(manual("a", "passing"), manual("b", "warning"))), [
    "changed: check a was set to passing",
    "changed: check b was set to warning",
  ]);
  assert.deepEqual(run(3, web(manual("a", "critical"))), ["changed: "]);
  assert.deepEqual(dates(), [undefined]);
});

test("V35: without their dates, the rows of the feed are the bytes of level 15", () => {
  const [old, dated] = [15, 16].map((level) => {
    const { report, run, state } = registry(level);
    run(1e12, set(ttl("n"), NODE));
    run(1e12, web(ttl("c"), ttl("d")));
    run(1e12, register("a", "bare", "web"));
    report(2e12, ["c", "passing"]);
    return readFeedPage(state, FEED_START)?.rows.map(({ key, value }) => ({ key, value })) ?? [];
  });
  assert.notDeepEqual(dated, old);
  assert.deepEqual(undatedRows(dated ?? []), old);
});
