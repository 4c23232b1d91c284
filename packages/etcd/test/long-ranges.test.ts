import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { after, before, type TestContext, test } from "node:test";
import { CaucusError } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { THRESHOLDS } from "@caucus/kv";
import type { KeyListing, ListOptions } from "@caucus/node";
import { Reservation } from "@caucus/server";
import { Status } from "../src/calls/status.ts";
import { must, TRANSPORTS } from "./client.ts";
import { type Member, startMember } from "./member.ts";
import { connectRaw } from "./raw-grpc.ts";
import { fill, numbered, putAll, under } from "./writes.ts";

const MIB = 1_024 * 1_024;

let member: Member;

before(async () => {
  member = await startMember();
  await fill(member, "k/", 1_600, 1_000);
  await fill(member, "v/", 100, 100_000);
});
after(() => member[Symbol.asyncDispose]());

/** As if other answers had it all, so that a range of more than two pages is streamed. */
function takeSpareMemory(t: TestContext): void {
  const { tryGrow } = Reservation.prototype;
  t.mock.method(
    Reservation.prototype,
    "tryGrow",
    function (this: Reservation, size: number, part = 1) {
      return part > 1 / 2 && tryGrow.call(this, size, part);
    },
  );
}

type ReadPage = (options: ListOptions) => Promise<KeyListing>;

function onPages(
  t: TestContext,
  instead: (options: ListOptions, read: ReadPage) => Promise<KeyListing>,
): void {
  const { service } = member.node;
  const { list } = service;
  service.list = (range, limit, options = {}) =>
    instead(options, (changed) => list.call(service, range, limit, changed));
  t.after(() => Object.assign(service, { list }));
}

/** Follows how many values and heads are read, and the most memory that answers hold. */
function followReads(t: TestContext): { values: number; heads: number; bytes: number } {
  const seen = { values: 0, heads: 0, bytes: 0 };
  const { responses, records, spare } = member.server.budgets.user;
  onPages(t, async (options, read) => {
    const page = await read(options);
    seen[options.keysOnly ? "heads" : "values"] += page.encoded?.keys ?? 0;
    seen.bytes = Math.max(seen.bytes, responses.bytes + records.bytes + spare.bytes);
    return page;
  });
  return seen;
}

for (const transport of TRANSPORTS) {
  test(`E40: a streamed range equals a gathered one, by ${transport}`, async (t) => {
    const ask = () => must(member.connect(transport), "Range", { ...under("v/"), limit: 90 });
    const seen = followReads(t);
    const gathered = await ask();
    assert.deepEqual([gathered.count, gathered.more, seen.values, seen.heads], [100, true, 90, 0]);
    await member.isIdle();
    takeSpareMemory(t);
    seen.bytes = 0;
    assert.deepEqual(await ask(), gathered);
    assert.ok(
      seen.values === 180 && seen.heads > 45 && seen.bytes <= 4.2 * MIB,
      JSON.stringify(seen),
    );
    await member.isIdle();
  });
}

test("E40: a range breaks off if a page is refused after its first bytes", async (t) => {
  takeSpareMemory(t);
  let isMeasured = false;
  onPages(t, async (options, read) => {
    if (isMeasured) throw new CaucusError("permission_denied", "the right has ended");
    isMeasured = options.keysOnly === true;
    return read(options);
  });
  await using raw = await connectRaw(member.port);
  const call = raw.open("Range");
  call.send(under("v/"));
  assert.equal(await call.status(), "reset 2");
  isMeasured = false;
  const body = JSON.stringify({ key: btoa("v/"), range_end: btoa("v0") });
  const answer = await fetch(`http://127.0.0.1:${member.port}/v3/kv/range`, {
    method: "POST",
    body,
  });
  await assert.rejects(answer.text(), /terminated/);
  await member.isIdle();
});

for (const [code, reset] of [
  ["overloaded", "reset 7"],
  ["timeout", "reset 8"],
] as const) {
  test(`E40: a range that breaks off as ${code} is reset with the code that clients map to its status`, async (t) => {
    takeSpareMemory(t);
    let isMeasured = false;
    onPages(t, async (options, read) => {
      if (!isMeasured) isMeasured = options.keysOnly === true;
      else if (code === "overloaded") throw CaucusError.overloaded("no room");
      else throw new Status("deadlineExceeded", "context deadline exceeded");
      return read(options);
    });
    await using raw = await connectRaw(member.port);
    const call = raw.open("Range");
    call.send(under("v/"));
    assert.equal(await call.status(), reset);
    await member.isIdle();
  });
}

test("E40: a range beyond 2 GiB is refused before its first byte", async (t) => {
  takeSpareMemory(t);
  onPages(t, async (options, read) => {
    const page = await read(options);
    if (options.keysOnly) Object.assign(Object(page.encoded?.page), { length: 2 ** 31 });
    return page;
  });
  await assert.rejects(must(member.connect(), "Range", under("v/")), /at most 2147483647 bytes/);
});

test("H150: equal ranges are read once, and sorted ones need no spare memory", async (t) => {
  const [client, seen] = [member.connect(), followReads(t)];
  await Promise.all(Array.from({ length: 10 }, () => must(client, "Range", under("k/"))));
  assert.equal(seen.values, 1_600);
  takeSpareMemory(t);
  const sorted = [50, 51, 52].map((limit) =>
    must(client, "Range", { ...under("v/"), sort_order: "DESCEND", limit }),
  );
  assert.deepEqual(
    (await Promise.all(sorted)).map(({ kvs }) => kvs?.length),
    [50, 51, 52],
  );
  await member.isIdle();
});

for (const method of ["Range", "RangeStream"]) {
  test(`H43: 1,500 calls of ${method} at once are all answered, and read no value twice`, async (t) => {
    // From memory, such a range is a small answer, which is copied again if it had to wait.
    const { page } = THRESHOLDS;
    THRESHOLDS.page = { ...page, budgetBytes: 0 };
    t.after(() => Object.assign(THRESHOLDS, { page }));
    await must(member.connect(), "Range", { ...under("k/"), count_only: true });
    await using raw = await connectRaw(member.port);
    const seen = followReads(t);
    const ends = numbered("k/", 1_500).map((key) => {
      const call = raw.open(method);
      call.send({ ...under("k/"), key, limit: 70 });
      call.stream.end();
      return call.status();
    });
    assert.deepEqual(new Set(await Promise.all(ends)), new Set(["(0)"]));
    assert.equal(seen.values, 1_500 * 70);
    const { spare } = member.server.budgets.user;
    assert.ok(seen.bytes <= (3 / 4) * spare.max, `${seen.bytes} bytes were held`);
    await member.isIdle();
  });
}

test("H43: downloads that nobody reads hold no slot, and lists of any size pass them", async () => {
  await using raw = await connectRaw(member.port);
  const { slots, views } = member.server.budgets.user;
  for (let at = 0; at < 40; at++) raw.open("RangeStream").send(under("v/"));
  await eventually("all are stalled", () => views.bytes === 40 * 64 * 1_024 && slots.bytes === 0);
  for (const [prefix, limit] of [
    ["k/", 1],
    ["k/", 50],
    ["k/", 1_600],
    ["v/", 100],
  ] as const)
    assert.equal(
      (await must(member.connect(), "Range", { ...under(prefix), limit })).kvs?.length,
      limit,
    );
  assert.deepEqual([views.waiting, views.ended], [0, 0]);
});

test("H43: while its address has all its views, a list that is small by its bytes passes, and others wait", async (t) => {
  await fill(member, "s/", 1_500, 4);
  const { views } = member.server.budgets.user;
  const taken = new Reservation(
    views,
    Object.assign(new EventEmitter(), { destroyed: false, destroy() {} }),
  );
  taken.resize(views.max);
  t.after(() => taken.close());
  const [client, seen] = [member.connect(), followReads(t)];
  const long = must(client, "Range", under("k/"));
  await eventually("the long one waits", () => views.waiting === 1);
  assert.equal(seen.values, 0);
  assert.equal((await must(client, "Range", under("s/"))).kvs?.length, 1_500);
  taken.close();
  assert.equal((await long).kvs?.length, 1_600);
});

test("E40: a streamed range keeps its revision through a compaction", async (t) => {
  takeSpareMemory(t);
  await using raw = await connectRaw(member.port);
  const call = raw.open("Range");
  call.send(under("v/"));
  await once(call.stream, "response");
  const revision = await putAll(member, ["v/000099", "v/new"]);
  await member.node.service.write({ kind: "compact", revision });
  const { value } = await call.answers().next();
  assert.deepEqual(
    value?.kvs?.map((each) => each.value?.length),
    Array(100).fill(100_000),
  );
});
