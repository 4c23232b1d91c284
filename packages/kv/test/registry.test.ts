import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8, latin1 } from "@caucus/base";
import * as fc from "fast-check";
import { HEAD_KEY, readInstance, readServiceName } from "../src/core/registry/registry-records.ts";
import {
  checkRecord,
  FEED_PAGE,
  FEED_START,
  type FeedCursor,
  type Registration,
  type RegistryCommand,
  readFeedPage,
  readRegistryEvent,
  readRegistryHead,
  readRegistryNode,
  registrationProblem,
  restoreState,
} from "../src/index.ts";
import { REGISTRY_ROW_BOUNDS } from "../src/model/key-layout.ts";
import { HEAD_RECORD } from "../src/wire/registry-codec.ts";
import { claim, deregister, register, ttl } from "./registry-commands.ts";
import { grant, put, ROOT, SecuredState } from "./secured-state.ts";

function registry(...commands: RegistryCommand[]) {
  const secured = new SecuredState(9);
  const run = (command: RegistryCommand) => secured.outcome(ROOT, command);
  for (const command of commands) assert.equal(run(command), "ok");
  return { secured, run, state: secured.state, head: () => readRegistryHead(secured.state) };
}

test("K120: each change has an index and an event, and what changes nothing has neither", () => {
  const web = register("a", "w", "Web", { checks: [ttl("c")] });
  const { head, run, state } = registry(claim("a"), web);
  const results = [{ id: "c", status: "passing", output: "fine" }] as const;
  run({
    kind: "report-checks",
    node: "a",
    reports: [{ id: "w", ifIndex: 3, results, removal: undefined }],
  });
  run(web);
  run(deregister("a", "w", "other"));
  assert.equal(readInstance(state, "a", "w")?.checks[0]?.status, "passing");
  run({ kind: "remove-node", node: "a", ifVersion: 0, reason: "gone" });
  const events = [2, 3, 4, 5, 6].map((index) => readRegistryEvent(state, index));
  assert.deepEqual(
    events.map((event) => `${event?.type} ${event?.id} ${event?.reason}`),
    [
      "registered  ",
      "registered w ",
      "passing w check c is passing: fine",
      "removed w gone",
      "removed  gone",
    ],
  );
  assert.deepEqual(
    [head().index, head().nodes, head().instances, state.counters.revision],
    [6, 0, 0, 1],
  );
});

test("the registry needs level 9, and so does a role that names it", () => {
  const secured = new SecuredState(8);
  assert.match(secured.outcome(ROOT, claim("a")), /^state-level/);
  assert.throws(() => secured.role("r", [grant("web", "discover")]), /state-level/);
});

test("V18: from level 10 on, the id of a check has one holder on its node", () => {
  const checks = [ttl("c")];
  const ofNode = { kind: "set-check", node: "a", id: "", service: "" } as const;
  for (const [level, expected] of [
    [9, /^ok/],
    [10, /"[cn]" is taken/],
  ] as const) {
    const secured = new SecuredState(level);
    const run = (command: RegistryCommand) => secured.outcome(ROOT, command);
    for (const command of [
      claim("a"),
      claim("b"),
      ...Array.from({ length: 40 }, (_, at) => register("a", `i${at}`, "c")),
      register("a", "w", "web", { checks }),
      register("a", "w", "web", { checks, port: 81 }),
      { ...register("a", "w", "db", { checks }), replaces: "web" },
      register("b", "x", "web", { checks }),
      { ...ofNode, checkId: "n", check: ttl("n") },
    ]) {
      assert.equal(run(command), "ok");
    }
    assert.match(run(register("a", "x", "web", { checks })), expected);
    assert.match(run(register("a", "y", "web", { checks: [ttl("n")] })), expected);
    assert.match(run({ ...ofNode, checkId: "c", check: ttl("c") }), expected);
  }
});

test("V18: the index of a node's checks decides as a search does, without one, and goes with the node", async (t) => {
  const name = fc.constantFrom("p", "q", "r", "s");
  const command = fc.oneof(
    fc
      .tuple(name, fc.uniqueArray(name, { maxLength: 2 }))
      .map(([id, ids]) => register("a", id, "web", { checks: ids.map((each) => ttl(each)) })),
    name.map((id) => deregister("a", id, "web")),
  );
  const crowd = Array.from({ length: 33 }, (_, at) => register("a", `i${at}`, "c"));
  const outcomesAt = (level: number, old: RegistryCommand[], commands: RegistryCommand[]) => {
    // At level 9, several instances can get the same id.
    const { run, secured, state } = registry(claim("a"), ...old);
    for (const kind of ["report-state-level", "raise-state-level"] as const)
      secured.apply(ROOT, { kind, level, members: ["a"] });
    crowd.forEach(run);
    const scans = t.mock.method(state, "scan");
    const outcomes = commands.map((each) => run(each) === "ok");
    assert.ok(level < 11 || scans.mock.callCount() === 0);
    const rows = () => state.scan({ from: REGISTRY_ROW_BOUNDS.to, to: encodeUtf8("s"), limit: 99 });
    for (const row of rows()) checkRecord(row);
    run({ kind: "remove-node", node: "a", ifVersion: 0, reason: "" });
    assert.deepEqual(rows(), []);
    return outcomes;
  };
  const agree = (old: RegistryCommand[], commands: RegistryCommand[]) =>
    assert.deepEqual(outcomesAt(11, old, commands), outcomesAt(10, old, commands));
  await fc.assert(fc.property(fc.array(command), fc.array(command, { minLength: 8 }), agree), {
    numRuns: 40,
  });
});

test("a node with a space, and a time to live beyond 14 days, need level 11", () => {
  const secured = new SecuredState(10);
  for (const command of [
    claim("a b"),
    register("a", "w", "web", { checks: [ttl("c", { intervalMs: 2e9 })] }),
  ])
    assert.match(secured.outcome(ROOT, command), /^state-level/);
});

test("a node with an underscore needs level 10", () => {
  const external = claim("rds_prod", 0, "", "");
  assert.match(new SecuredState(9).outcome(ROOT, external), /^state-level/);
  assert.equal(new SecuredState(10).outcome(ROOT, external), "ok");
});

test("a check that follows redirects is stored at level 9, and others stay without", () => {
  const http = { type: "http", target: "http://web/", method: "GET", timeoutMs: 1 } as const;
  const checks = [ttl("a", { ...http, followsRedirects: true }), ttl("b", http)];
  const { state } = registry(claim("a"), register("a", "w", "web", { checks }));
  assert.deepEqual(readInstance(state, "a", "w")?.checks, checks);
});

test("V27: what Consul takes beyond hosts, 16 KiB and 14 days needs level 13", () => {
  const url = "grpc://127.0.0.1:9000";
  const tags = Array(300).fill("x".repeat(400));
  const far = { name: "far", address: url, meta: [], gossipName: "", session: "", owner: "" };
  const entry = { kind: "register-entry", node: "a", external: undefined, checks: [] } as const;
  const { registration } = register("a", "w", "web", { address: url });
  const commands: RegistryCommand[] = [
    register("a", "w", "web", { address: "host:9100" }),
    register("a", "w", "web", { taggedAddresses: [{ tag: "grpc", address: url, port: 1 }] }),
    register("a", "w", "web", { tags }),
    register("a", "w", "web", { checks: [ttl("c", { removeAfterMs: 720 * 3_600_000 })] }),
    register("a", "w", "web", { checks: [ttl("c", { failuresToFail: 5_000 })] }),
    { kind: "claim-node", definition: far, ifVersion: 0 },
    { ...entry, instance: { registration, replaces: "" } },
    { ...entry, node: "far", external: far, instance: undefined },
  ];
  for (const command of commands) {
    const outcomes = [12, 13].map((level) => {
      const secured = new SecuredState(level);
      secured.outcome(ROOT, claim("a"));
      return secured.outcome(ROOT, command).replace(/:.*/, "");
    });
    assert.deepEqual(outcomes, ["state-level", "ok"], JSON.stringify(command).slice(0, 200));
  }
  // No list may be longer than its decoder takes.
  const many = register("a", "w", "web", { tags: Array(16_385).fill("") });
  assert.match(registrationProblem(many.registration) ?? "", /number of tags/);
});

test("V27: below level 13, checks can't take an instance beyond 16 KiB either", () => {
  const check = ttl("c", { notes: "x".repeat(9_000) });
  const subject = { node: "a", id: "w", service: "web" };
  for (const command of [
    {
      kind: "set-check",
      ...subject,
      checkId: "d",
      check: { ...check, id: "d", notes: "y".repeat(7_000) },
    },
    { ...register("a", "w", "web", { tags: ["x".repeat(9_000)] }), keepsChecks: true },
  ] as const) {
    const outcomes = [12, 13].map((level) => {
      const secured = new SecuredState(level);
      secured.outcome(ROOT, claim("a"));
      secured.outcome(
        ROOT,
        register("a", "w", "web", { tags: ["x".repeat(900)], checks: [check] }),
      );
      return secured.outcome(ROOT, command);
    });
    assert.match(outcomes.join(), /^invalid: an instance must take at most 16384 bytes.*,ok$/);
  }
});

test("K124: the pages of the largest instances stay far below what an agent takes", () => {
  const secured = new SecuredState(13);
  secured.outcome(ROOT, claim("a"));
  const tags = Array(8).fill("x".repeat(16_000));
  for (let at = 0; at < 40; at++) secured.outcome(ROOT, register("a", `w${at}`, "web", { tags }));
  let large = 0;
  for (let page = readFeedPage(secured.state, FEED_START); page !== undefined; ) {
    assert.ok(FEED_PAGE.encode(page).length < 512 * 1_024);
    large += page.rows.filter(({ value }) => (value?.length ?? 0) > 128_000).length;
    page = page.head ? undefined : readFeedPage(secured.state, page.next);
  }
  assert.equal(large, 40);
});

test("bad registrations are refused with the cause, and change nothing", () => {
  const secured = new SecuredState(13);
  const run = (command: RegistryCommand) => secured.outcome(ROOT, command);
  const head = () => readRegistryHead(secured.state);
  run(claim("a"));
  const cases: [Partial<Registration>, RegExp][] = [
    [{ service: "a\nb" }, /control characters/],
    [{ service: ".." }, /no URL can name/],
    [{ port: 65_536 }, /port must be an integer from 0 to 65535/],
    [{ address: "0.0.0.0" }, /others can reach/],
    [{ address: "[::]" }, /others can reach/],
    [{ address: "x".repeat(1_025) }, /1 to 1024 bytes/],
    [{ meta: [["a b", ""]] }, /a key in meta/],
    [{ tags: Array(140).fill("x".repeat(1_000)) }, /at most 131072 bytes/],
    [{ checks: [ttl("c"), ttl("c")] }, /two checks/],
    [{ checks: Array.from({ length: 17 }, (_, at) => ttl(`c${at}`)) }, /at most 16 checks/],
    [{ checks: [ttl("c", { type: "http", timeoutMs: 1, target: "file:///etc" })] }, /http:\/\//],
  ];
  for (const [more, cause] of cases) assert.match(run(register("a", "w", "web", more)), cause);
  assert.match(run(register("b", "w", "web")), /there is no node "b"/);
  assert.equal(head().index, 2);
});

test("a node has at most 1,000 instances, which leave with it", () => {
  const all = Array.from({ length: 1_000 }, (_, at) => register("a", `w${at}`, "web"));
  const { head, run } = registry(claim("a"), claim("a-b"), register("a-b", "w", "web"), ...all);
  assert.match(run(register("a", "more", "web")), /^quota: node a has 1000 instances/);
  assert.equal(run(register("a", "w1", "web", { port: 81 })), "ok");
  run({ kind: "remove-node", node: "a", ifVersion: 0, reason: "" });
  assert.deepEqual([head().nodes, head().instances], [1, 1]);
});

test("K121: a name goes with the event of its last removal, and a copy that is further behind loads anew", () => {
  const { head, run, state } = registry(
    claim("a"),
    register("a", "o", "Old"),
    deregister("a", "o", "old"),
  );
  const cursor = { index: 3, seenIndex: 3, from: undefined };
  for (let port = 1; head().index < 10_003; port++) run(register("a", "w", "web", { port }));
  assert.deepEqual([readServiceName(state, "old")?.removalIndex, head().floorIndex], [4, 1]);
  assert.equal(readFeedPage(state, cursor)?.isFirst, false);
  run(register("a", "w", "web", { port: 0 }));
  assert.deepEqual([readServiceName(state, "old"), head().floorIndex], [undefined, 4]);
  assert.equal(readFeedPage(state, cursor)?.isFirst, true);
});

test("K122: a restored registry has the same records, under higher indexes", () => {
  const { head, state } = registry(claim("a"), register("a", "w", "web"));
  const before = readInstance(state, "a", "w");
  restoreState(state, { origin: "old", nowMs: 0, revokesTokens: false });
  const { index, nodes, instances, ...indexes } = head();
  assert.ok(index > 1e9 && Object.values(indexes).every((each) => each === index));
  assert.deepEqual([readInstance(state, "a", "w"), nodes, instances], [before, 1, 1]);
  assert.equal(readRegistryEvent(state, index)?.id, "w");
  assert.equal(readFeedPage(state, { index: 3, seenIndex: 3, from: undefined })?.isFirst, true);
  const records = state.scan({ from: encodeUtf8("r"), to: encodeUtf8("s"), limit: 100 });
  assert.deepEqual(records.map(checkRecord), Array(6).fill("registry"));
});

test("K123: late claims, marks, reports and removals do nothing", () => {
  const { head, run, state } = registry(
    claim("a"),
    register("a", "w", "web"),
    claim("a", 2, "", "t"),
  );
  run(claim("a", 2));
  run(claim("a", 0));
  run({ kind: "mark-node", node: "a", ifVersion: 2, state: "down", downAtMs: 1, silentMs: 0 });
  run({ kind: "remove-node", node: "a", ifVersion: 2, reason: "" });
  run({
    kind: "report-checks",
    node: "a",
    reports: [{ id: "w", ifIndex: 2, results: [], removal: "" }],
  });
  const node = readRegistryNode(state, "a");
  assert.deepEqual(
    [head().index, node?.session, node?.modifyIndex, node?.instances],
    [4, "t", 2, 1],
  );
});

test("K124: pages of a changing state add up to the state of their head", async () => {
  const many = Array.from({ length: 700 }, (_, at) => register("a", `i${at}`, `s${at % 7}`));
  const { run, state } = registry(claim("a"), ...many);
  const change = fc.tuple(fc.nat(800), fc.nat(8), fc.boolean());
  const property = fc.property(
    fc.array(fc.array(change, { maxLength: 300, size: "max" }), { maxLength: 4 }),
    (rounds) => {
      const copy = new Map<string, string>();
      let cursor: FeedCursor = FEED_START;
      for (let isWhole = false; !isWhole || rounds.length > 0; ) {
        for (const [at, of, goes] of rounds.pop() ?? []) {
          const replaces = readInstance(state, "a", `i${at}`)?.service ?? "";
          run(
            goes
              ? deregister("a", `i${at}`, replaces || "s")
              : { ...register("a", `i${at}`, `s${of}`), replaces },
          );
        }
        const read = readFeedPage(state, cursor);
        assert.ok(read !== undefined);
        const page = FEED_PAGE.decode(FEED_PAGE.encode(read));
        for (const { key, value } of page.rows) {
          if (value === undefined) copy.delete(latin1(key));
          else copy.set(latin1(key), latin1(value));
        }
        [cursor, isWhole] = [page.next, page.head !== undefined];
      }
      const rows = state.scan({ ...REGISTRY_ROW_BOUNDS, limit: 2_000 });
      assert.deepEqual(copy, new Map(rows.map(({ key, value }) => [latin1(key), latin1(value)])));
    },
  );
  await fc.assert(property, { numRuns: 10 });
});

test("K124: no cursor leads to keys or tokens, and an older state gives no page", () => {
  const { secured, state } = registry(claim("a"));
  secured.apply(ROOT, put("k"));
  secured.token("t", ["reader"]);
  for (const from of ["", "a", "d", "v"]) {
    const { rows = [] } =
      readFeedPage(state, { index: 2, seenIndex: 2, from: encodeUtf8(from) }) ?? {};
    assert.deepEqual(
      rows.map(({ key }) => latin1(key)),
      from === "v" ? [] : ["r\x02a"],
    );
  }
  assert.equal(readFeedPage(state, { index: 2, seenIndex: 3, from: undefined }), undefined);
});

test("K125: clients change only their services, and agents only their nodes", () => {
  const { secured, state } = registry(claim("m", 0, "member"), register("m", "d", "db"));
  const web = secured.user("web", grant("web", "register"));
  secured.role("nodes", [], { rights: ["registry:node"] });
  const [one, two] = [secured.token("one", ["nodes"]), secured.token("two", ["nodes"])];
  const marked = {
    kind: "mark-node",
    ifVersion: 4,
    state: "down",
    downAtMs: 1,
    silentMs: 0,
  } as const;
  assert.equal(secured.outcome(one, claim("a", 0, "token:one")), "ok");
  assert.equal(secured.outcome(web, register("a", "w", "WEB-1")), "ok");
  const denied = [
    [web, register("a", "x", "db")],
    [web, { ...register("m", "d", "web"), replaces: "db" }],
    [web, deregister("m", "d", "db")],
    [web, { kind: "set-maintenance", node: "a", id: "", service: "", reason: "" }],
    [web, { kind: "remove-node", node: "a", ifVersion: 0, reason: "" }],
    [web, claim("external", 0, "", "")],
    [web, claim("b", 0, "token:web")],
    [one, register("a", "x", "web")],
    [one, claim("b", 0, "token:two")],
    [one, claim("m", 2, "token:one")],
    [two, claim("a", 4, "token:two")],
    [two, { ...marked, node: "a" }],
    [two, { kind: "remove-node", node: "a", ifVersion: 4, reason: "" }],
    [
      two,
      {
        kind: "report-checks",
        node: "a",
        reports: [{ id: "w", ifIndex: 5, results: [], removal: "" }],
      },
    ],
  ] as const;
  for (const [user, command] of denied)
    assert.match(secured.outcome(user, command), /^permission-denied/);
  assert.match(secured.outcome(web, register("m", "d", "web")), /belongs to another service/);
  assert.equal(secured.outcome(web, deregister("m", "d", "web")), "ok");
  assert.equal(readInstance(state, "m", "d")?.service, "db");
  assert.throws(() => secured.role("r", [grant("Web", "discover")]), /lower case/);
});

test("K133: a node, an instance and checks take effect together or not at all, under the rights of each", () => {
  const { registration } = register("far", "w", "web", { checks: [ttl("c")] });
  const entry = {
    kind: "register-entry",
    node: "far",
    external: { address: "10.0.0.2", meta: [] },
    instance: { registration, replaces: "" },
    checks: [{ id: "", service: "", check: ttl("n") }],
  } as const;
  assert.match(new SecuredState(9).outcome(ROOT, entry), /^state-level/);
  const secured = new SecuredState(10);
  const { state } = secured;
  const before = readRegistryHead(state);
  for (const [last, says] of [
    [{ id: "", service: "", check: ttl("c") }, /"c" is taken/],
    [{ id: "x", service: "web", check: ttl("d") }, /no instance "x"/],
    [{ id: "", service: "", check: ttl("") }, /its id must have/],
  ] as const) {
    assert.match(secured.outcome(ROOT, { ...entry, checks: [...entry.checks, last] }), says);
    assert.deepEqual(
      [readRegistryHead(state), readRegistryNode(state, "far")],
      [before, undefined],
    );
  }
  for (const _ of ["new", "the same again"]) {
    assert.equal(secured.outcome(ROOT, entry), "ok");
    const { index, instances, nodes } = readRegistryHead(state);
    assert.deepEqual([index - before.index, nodes, instances], [3, 1, 1]);
  }
  assert.deepEqual(readRegistryNode(state, "far")?.checks, [ttl("n")]);
  const web = secured.user("web", grant("web", "register"));
  const alone = { ...entry, external: undefined, checks: [] };
  assert.equal(secured.outcome(web, alone), "ok");
  for (const more of [{ external: entry.external }, { checks: entry.checks }])
    assert.match(secured.outcome(web, { ...alone, ...more }), /^permission-denied/);
});

test("a node has up to 16 checks, and 64 from state level 12", () => {
  for (const [level, countMax] of [
    [11, 16],
    [12, 64],
  ] as const) {
    const secured = new SecuredState(level);
    secured.outcome(ROOT, claim("a"));
    const outcomes = Array.from({ length: 65 }, (_, at) => ttl(`c${at}`)).map((check) =>
      secured.outcome(ROOT, {
        kind: "set-check",
        node: "a",
        id: "",
        service: "",
        checkId: check.id,
        check,
      }),
    );
    assert.equal(outcomes.filter((outcome) => outcome === "ok").length, countMax);
  }
});

test("the registry holds more nodes and instances from state level 12", () => {
  for (const [level, nodes, instances] of [
    [11, 5_000, 50_000],
    [12, 15_000, 100_000],
  ] as const) {
    const secured = new SecuredState(level);
    const head = { ...readRegistryHead(secured.state), nodes: nodes - 1, instances: instances - 1 };
    secured.state.put(HEAD_KEY, HEAD_RECORD.encode(head));
    const commands = [claim("a"), register("a", "1", "web"), claim("b"), register("a", "2", "web")];
    assert.deepEqual(
      commands.map((command) => secured.outcome(ROOT, command).split(" exist")[0]),
      ["ok", "ok", `quota: ${nodes} nodes`, `quota: ${instances} instances`],
    );
  }
});
