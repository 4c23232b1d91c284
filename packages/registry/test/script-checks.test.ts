import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import type { Check } from "@caucus/kv";
import { newCheck, newRegistration } from "../src/core/definitions.ts";
import { registrationOf } from "../src/core/given-instance.ts";
import { argsOf, SCRIPT, withArgs } from "../src/core/script-checks.ts";
import type { Probe } from "../src/driver/ports.ts";
import { withScripts } from "../src/probes/script-probe.ts";
import { SmallWorld } from "../testing/small-world.ts";

const PASSING = { status: "passing", output: "" } as const;
const script = (id: string, more: Partial<Check> = {}) =>
  withArgs(newCheck({ id, ...SCRIPT, intervalMs: 10_000, ...more }), [id]);
const NO_OTHER: Probe = () => assert.fail("it is a script");

async function startWith(local: Check) {
  const world = new SmallWorld();
  const ran: unknown[] = [];
  world.probe = async (check) => {
    ran.push(argsOf(check));
    return PASSING;
  };
  world.declaredScript = (id, checkId) => (id === "web" && checkId === "own" ? local : undefined);
  const node = world.start("a", [newRegistration({ service: "web", checks: [local] })]);
  await world.pass(1_000);
  const stored = (id = "web") => node.catalog().instance("a", id)?.checks[0];
  return { world, ran, node, stored };
}

test("V34: whatever the state says, only the node's own command runs, at its own interval", async () => {
  const { ran, stored, world } = await startWith(script("own"));
  assert.deepEqual([stored()?.status, argsOf(stored() as Check)], ["passing", undefined]);
  const register = (service: string, check: Check) =>
    world.write({
      kind: "register-instance",
      node: "a",
      registration: newRegistration({ service, checks: [check] }),
      replaces: "",
      keepsChecks: false,
    });
  const forged = { intervalMs: 100, body: '["rm"]', status: "passing" } as const;
  register("web", withArgs(script("own", forged), ["rm"]));
  register("db", script("other", forged));
  await world.pass(20_000);
  assert.deepEqual(ran, [["own"], ["own"], ["own"]]);
  assert.deepEqual(
    [stored("db")?.status, stored("db")?.output],
    ["critical", "the files of its node have no command for this check"],
  );
});

test("V34: a timeout counts at once, where an exit code waits for the threshold", async () => {
  const { stored, world } = await startWith(script("own", { failuresToFail: 9 }));
  for (const [skipsThresholds, wanted] of [
    [false, "passing"],
    [true, "critical"],
  ] as const) {
    world.probe = async () => ({ status: "critical", output: "", skipsThresholds });
    await world.pass(20_000);
    assert.equal(stored()?.status, wanted);
  }
});

test("V34: a reload starts nothing on a node that has stopped", async () => {
  const { node, ran, world } = await startWith(script("own"));
  node.halt();
  await world.finish(node.redeclare());
  await world.pass(60_000);
  assert.equal(ran.length, 1);
});

test("V34: args are refused in a request, and judged in a file", () => {
  const read = (check: object, source?: "file") =>
    registrationOf("web", "web", { checks: [{ args: ["true"], ...check }] }, source).checks[0];
  assert.throws(() => read({}), /only the files of a node/);
  assert.deepEqual([read({}, "file")?.timeoutMs, read({}, "file")?.intervalMs], [30_000, 10_000]);
  for (const [check, says] of [
    [{ args: [] }, /begin with a program/],
    [{ args: ["a", "\0"] }, /NUL/],
    [{ interval_ms: 999 }, /at least 1000/],
    [{ tcp: "a:1" }, /grpc and args, but has args and tcp/],
    [{ body: "a" }, /can't have body/],
  ] as const)
    assert.throws(() => read(check, "file"), says);
});

test("V34: a script starts at most once a second, and never beside its last run", async () => {
  const starts: [id: string | undefined, atMs: number][] = [];
  const probe = withScripts(NO_OTHER, async ([id]) => {
    starts.push([id, performance.now()]);
    return { ...PASSING, gone: id === "stuck" ? new Promise(() => {}) : Promise.resolve() };
  });
  const twice = async (id: string) => probe(script(id)).then(() => probe(script(id)));
  let outputs: string[] | undefined;
  void Promise.all([twice("stuck"), twice("quick")]).then((all) => {
    outputs = all.map(({ output }) => output);
  });
  await eventually("both have a result", () => outputs !== undefined);
  assert.deepEqual(outputs, ["the last run of the program was killed, but has not ended", ""]);
  const [stuck = 0, first = 0, second = 0] = starts.map(([, atMs]) => atMs);
  assert.deepEqual(
    starts.map(([id]) => id),
    ["stuck", "quick", "quick"],
  );
  assert.ok(first - stuck >= 10 && second - first >= 900, `${starts}`);
});

test("V34: after a start that has blocked the node, the next waits four times as long", async () => {
  const starts: number[] = [];
  const probe = withScripts(NO_OTHER, async () => {
    starts.push(performance.now());
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    return { ...PASSING, gone: Promise.resolve() };
  });
  await Promise.all([probe(script("a")), probe(script("b"))]);
  const [first = 0, second = 0] = starts;
  assert.ok(second - first >= 240, `${starts}`);
});

test("V34: a check that ends while it waits starts nothing", async () => {
  const probe = withScripts(NO_OTHER, () => assert.fail("it has started"));
  const end = new AbortController();
  const probing = probe(script("a"), end.signal);
  end.abort();
  await probing;
});
