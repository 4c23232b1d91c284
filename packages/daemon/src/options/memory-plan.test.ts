import assert from "node:assert/strict";
import fs from "node:fs";
import { type TestContext, test } from "node:test";
import v8 from "node:v8";
import { FULL_MEMORY_MB, MEMORY_MB_MIN, memorySizes } from "@caucus/base";
import { planMemory } from "./memory-plan.ts";

const MIB = 1_024 * 1_024;
const MEMBER = {
  id: 1,
  memoryMb: undefined,
  bodyLimitBytes: 10 * MIB,
  uncommittedBytesMax: 64 * MIB,
  watchesMax: 100_000,
  connectionsMax: 4_096,
};

/** The files below /sys/fs/cgroup, and what Node.js makes of them. */
function inCgroup(t: TestContext, groups: string, limits: object, reported = 0): void {
  t.mock.restoreAll();
  t.mock.method(process, "constrainedMemory", () => reported);
  const files = new Map(Object.entries(limits).map(([name, n]) => [`/sys/fs/cgroup/${name}`, n]));
  files.set("/proc/self/cgroup", groups);
  t.mock.method(fs, "readFileSync", (path: string) =>
    Buffer.from(`${files.get(path) ?? assert.fail("ENOENT")}\n`),
  );
}

test("without a limit, however the system says that, every part has its full size", (t) => {
  const sizes = { ...memorySizes(FULL_MEMORY_MB), sum: 0 };
  for (const [groups, limits, reported] of [
    ["", {}, 0],
    ["0::/a", { "a/memory.max": "max", "a/memory.high": "max" }, 2 ** 64],
    ["4:memory:/", { "memory/memory.limit_in_bytes": 2 ** 63 - 4_096 }, 2 ** 63 - 4_096],
    ["0::/../other", { "memory.max": 600 * MIB }, 0],
  ] as const) {
    inCgroup(t, groups, limits, reported);
    const plan = planMemory(MEMBER, {});
    assert.deepEqual(
      [plan.scaled.memoryMb, plan.sizes, plan.warning],
      [undefined, sizes, undefined],
    );
  }
});

test("H260: the limit is the least along the path of the cgroup, in either version", (t) => {
  const [low, high] = [600 * MIB, 900 * MIB];
  for (const [groups, limits] of [
    ["0::/a.slice/b.service", { "a.slice/memory.max": low, "a.slice/b.service/memory.max": "max" }],
    ["0::/a/b/c", { "a/memory.max": high, "a/b/memory.high": low, "a/b/c/memory.max": high }],
    ["1:net_cls:/\n0::/a", { "a/memory.max": low }],
    ["3:cpu,memory:/a/b\n0::/", { "memory/a/memory.limit_in_bytes": low }],
  ] as const) {
    inCgroup(t, groups, limits);
    assert.equal(planMemory(MEMBER, {}).scaled.memoryMb, 629, groups);
  }
});

test("the container's limit is the default, and a larger sum gets a warning", (t) => {
  inCgroup(t, "0::/", { "memory.max": 400 * MIB }, 400 * MIB);
  const agent = planMemory({ ...MEMBER, id: undefined }, {});
  assert.deepEqual([agent.scaled.memoryMb, agent.warning], [419, undefined]);
  const member = planMemory(MEMBER, {});
  assert.equal(member.scaled.memoryMb, MEMORY_MB_MIN.member);
  assert.match(`${member.warning}`, /limited to 419 MB of memory, but a member needs \d+;/);
  const given = planMemory({ ...MEMBER, memoryMb: 900 }, {});
  assert.equal(given.scaled.memoryMb, 900);
  assert.match(`${given.warning}`, /but --memory-mb is 900;/);
});

test("the soft limit of cgroup v1 is no limit, although Node.js reports it", (t) => {
  t.mock.method(process, "constrainedMemory", () => 300 * MIB);
  const heap = { ...v8.getHeapStatistics(), heap_size_limit: 2_048 * MIB };
  t.mock.method(v8, "getHeapStatistics", () => heap);
  const files = new Map<unknown, string>();
  t.mock.method(fs, "readFileSync", (path: unknown) =>
    Buffer.from(files.get(path) ?? assert.fail("ENOENT")),
  );
  // A container sees its own group at the root of the mount.
  for (const [group, hard, sumMb] of [
    ["/docker/a", 600 * MIB, 629],
    ["", 600 * MIB, 629],
    ["", 2 ** 63 - 4_096, undefined],
  ] as const) {
    files.clear();
    files.set("/proc/self/cgroup", "5:cpu:/\n4:memory:/docker/a\n0::/\n");
    files.set(`/sys/fs/cgroup/memory${group}/memory.soft_limit_in_bytes`, `${300 * MIB}\n`);
    files.set(`/sys/fs/cgroup/memory${group}/memory.limit_in_bytes`, `${hard}\n`);
    const plan = planMemory(MEMBER, {});
    assert.deepEqual([plan.scaled.memoryMb, plan.warning], [sumMb, undefined]);
  }
  heap.heap_size_limit = 259 * MIB;
  const short = planMemory(MEMBER, {});
  assert.equal(
    short.scaled.memoryMb,
    542,
    "the parts must fit into the heap that Node.js has chosen",
  );
  assert.match(`${short.warning}`, /heap to 271 MB.*--max-old-space-size=1024$/);
});

test("an option overrides its part, even with its default value", () => {
  const flags = { ...MEMBER, memoryMb: 1_024 };
  const source = { kind: "flag", name: "" } as const;
  const parts = [{}, { bodyLimitBytes: source }, { uncommittedBytesMax: source }]
    .map((sources) => planMemory(flags, sources).sizes)
    .map(({ requests, uncommitted }) => `${requests / MIB} ${uncommitted / MIB}`);
  assert.deepEqual(parts, ["20 32", "40 32", "20 64"]);
});

test("only a given sum beyond the full sizes enlarges the cache, and never beyond the binding's limit", (t) => {
  inCgroup(t, "0::/", { "memory.max": 2_400 * MIB }, 2_400 * MIB);
  const extraOf = (memoryMb?: number) => planMemory({ ...MEMBER, memoryMb }, {}).sizes.extraCache;
  assert.deepEqual([undefined, FULL_MEMORY_MB, 3_048].map(extraOf), [0, 0, 500_000_000]);
  assert.ok(memorySizes().blockCache + extraOf(1_000_000) < 2 ** 32);
});

test("H261: the defaults for watches and connections follow the sum, and given values stay", (t) => {
  inCgroup(t, "", {});
  const limitsOf = (flags: object, sources = {}): number[] => {
    const { scaled } = planMemory({ ...MEMBER, ...flags }, sources);
    return [scaled.watchesMax, scaled.connectionsMax];
  };
  const given = { kind: "flag", name: "any" };
  assert.deepEqual(limitsOf({ memoryMb: 512 }), [25_000, 1_024]);
  assert.deepEqual(limitsOf({ memoryMb: 1_024 }), [50_000, 2_048]);
  assert.equal(limitsOf({ memoryMb: 320, id: undefined })[1], 2_048);
  assert.equal(limitsOf({ memoryMb: 640, id: undefined })[1], 4_096);
  for (const limits of [
    limitsOf({}),
    limitsOf({ memoryMb: 2_048 }),
    limitsOf({ memoryMb: 512 }, { watchesMax: given, connectionsMax: given }),
  ])
    assert.deepEqual(limits, [100_000, 4_096]);
});
