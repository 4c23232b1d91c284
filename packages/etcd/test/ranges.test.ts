import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, it } from "node:test";
import { ask, type EtcdClient, must, TRANSPORTS } from "./client.ts";
import { type Member, startMember } from "./member.ts";
import type { KeyValue, Message } from "./message.ts";
import { connectRaw } from "./raw-grpc.ts";
import { fill, numbered, putAll, under } from "./writes.ts";

const KEYS = 3_000;

function keysOf({ kvs = [] }: Message): string[] {
  return kvs.map(({ key }) => key);
}

let member: Member;
let grpc: EtcdClient;

/** The tests of a suite share a member. */
function shareMember(): void {
  before(async () => {
    member = await startMember();
    grpc = member.connect();
    await fill(member, "k/", KEYS, 30);
  });
  after(() => member[Symbol.asyncDispose]());
}

describe("a range that takes many reads", () => {
  shareMember();

  it("E2: is paged with an exact count, and each key is read twice at most", async (t) => {
    const list = t.mock.method(member.node.service, "list");
    const keys: string[] = [];
    for (let [key, revision] = ["k/", 0]; keys.length < KEYS; ) {
      const page = await must(grpc, "Range", { ...under("k/"), key, revision, limit: 100 });
      assert.equal(page.count, KEYS - keys.length);
      keys.push(...keysOf(page));
      assert.equal(page.more === true, keys.length < KEYS);
      [key, revision] = [`${keys.at(-1)}\0`, revision || (page.header?.revision ?? 0)];
      await putAll(member, ["k/new"]);
    }
    assert.deepEqual(keys, numbered("k/", KEYS));
    const pages = await Promise.all(list.mock.calls.map(({ result }) => result));
    const read = pages.reduce(
      (sum, page) => sum + (page?.encoded?.keys ?? page?.entries.length ?? 0),
      0,
    );
    assert.ok(read >= KEYS && read <= 2 * KEYS, `${read} keys were read`);
    await must(grpc, "DeleteRange", { key: "k/new" });
  });

  it("E41: goes on while the scan finds keys, and a count that denies them is logged and made anew", async (t) => {
    const { service } = member.node;
    const count = service.count.bind(service);
    const errors = t.mock.method(member.server.config.logger, "error", () => {});
    let missing = 1_000;
    t.mock.method(service, "count", async (...asked: Parameters<typeof count>) => {
      if (asked[1]?.isAnew === true) missing = 0;
      const found = await count(...asked);
      return { ...found, count: found.count - missing };
    });
    const revision = await putAll(member, ["other"]);
    const counts: unknown[] = [];
    for (let key: string | undefined = "k/"; key !== undefined; ) {
      const page = await must(grpc, "Range", { ...under("k/"), key, revision, limit: 500 });
      counts.push(page.count);
      key = page.more === true ? `${keysOf(page).at(-1)}\0` : undefined;
    }
    assert.deepEqual(counts, [2_000, 1_500, 1_000, 1_500, 1_000, 500]);
    assert.deepEqual(
      errors.mock.calls.map(({ arguments: [message] }) => /contradicts a scan.*bug/.test(`${message}`)),
      [true],
    );
  });

  it("E41: has more only if a key of its revision follows the thousands that came later", async () => {
    const alone = await putAll(member, ["p/a"]);
    const followed = await putAll(member, ["p/z"]);
    await fill(member, "p/m", 4_500);
    const ends = [alone, followed].map(async (revision) => {
      const { count, more } = await must(grpc, "Range", { ...under("p/"), revision, limit: 1 });
      return [count, more];
    });
    assert.deepEqual(await Promise.all(ends), [
      [1, undefined],
      [2, true],
    ]);
  });

  it("E2: of many pages shows one revision, even if a compaction overtakes it", async (t) => {
    const { service } = member.node;
    const list = service.list.bind(service);
    let pages = 0;
    t.mock.method(service, "list", async (...asked: Parameters<typeof list>) => {
      if (++pages <= 4) {
        const revision = await putAll(member, ["k/000000", "k/002999"], pages);
        if (pages === 3) await service.write({ kind: "compact", revision });
      }
      return list(...asked);
    });
    const { count, header, kvs = [] } = await must(grpc, "Range", under("k/"));
    assert.equal(count, KEYS);
    assert.deepEqual(
      [kvs[0]?.mod_revision, kvs.at(-1)?.mod_revision],
      Array(2).fill(header?.revision),
    );
  });
});

describe("a range", () => {
  shareMember();

  for (const transport of TRANSPORTS) {
    it(`is sorted, filtered and counted across pages, by ${transport}`, async () => {
      const client = member.connect(transport);
      const all = numbered("k/", KEYS);
      const shown = async (options: Message): Promise<unknown[]> => {
        const answer = await must(client, "Range", { ...under("k/"), ...options });
        return [answer.count, answer.more, keysOf(answer)];
      };
      assert.deepEqual(await shown({}), [KEYS, undefined, all]);
      assert.deepEqual(await shown({ count_only: true }), [KEYS, undefined, []]);
      assert.deepEqual(await shown({ limit: 1_000 }), [KEYS, true, all.slice(0, 1_000)]);
      assert.deepEqual(await shown({ sort_order: "DESCEND", limit: 600 }), [
        KEYS,
        true,
        all.slice(-600).reverse(),
      ]);
      const newest = {
        sort_target: "CREATE",
        sort_order: "DESCEND",
        max_create_revision: 3,
        limit: 2,
      };
      assert.deepEqual(await shown(newest), [KEYS, true, all.slice(1_000, 1_002)]);
      await member.isIdle();
    });
  }

  it("goes on after the longest key, and a longer one is refused", async () => {
    const longest = ["a", "b", "c"].map((last) => `l/${"x".repeat(3_897)}${last}`);
    await putAll(member, longest, 1_000_000);
    await putAll(
      member,
      longest.map((key) => key.replace("l/x", "l/y")),
      1_000_000,
    );
    assert.equal(keysOf(await must(grpc, "Range", under("l/"))).length, 6);
    const next = await must(grpc, "Range", { ...under("l/"), key: `${longest[0]}\0`, limit: 1 });
    assert.deepEqual([next.count, keysOf(next)], [5, [longest[1]]]);
    const key = `${longest[0]}z`;
    assert.match(`${(await ask(grpc, "Put", { key })).end}`, /^\(3\) caucus: .*3900/);
  });

  it("E7: waits for memory if many large ones are asked for at once", async () => {
    const counts = Array.from(
      { length: 8 },
      async () => keysOf(await must(grpc, "Range", under("l/"))).length,
    );
    assert.deepEqual(await Promise.all(counts), Array(8).fill(6));
    await member.isIdle();
  });
});

/** All messages of a RangeStream, and how it has ended. */
async function streamed(request: Message): Promise<{ chunks: Message[]; end: string }> {
  const call = grpc.open("RangeStream");
  call.send(request);
  call.halfClose();
  for (const chunks: Message[] = []; ; ) {
    const { end, range_response } = await call.next();
    if (end !== undefined) return { chunks, end };
    chunks.push(range_response as Message);
  }
}

describe("a stream of a range", () => {
  shareMember();
  before(async () => {
    await fill(member, "m/", 2_400, 1_000);
    await fill(member, "v/", 7, 1_000_000);
  });

  it("E11: has chunks of one page each that merge to the answer of Range", async () => {
    for (const [request, count] of [
      [{ key: "k/000007" }, 1],
      [{ key: "none" }, 1],
      [{ key: "k/000007", keys_only: true }, 1],
      [under("k/"), 3],
      [{ ...under("k/"), revision: 2, sort_order: "ASCEND" }, 2],
      [under("m/"), 3],
      [{ ...under("m/"), limit: 1_000 }, 1],
      [{ ...under("m/"), limit: 1_001 }, 2],
      [{ ...under("m/"), count_only: true }, 1],
      [{ ...under("v/"), keys_only: true }, 1],
      [under("v/"), 4],
      [{ ...under("v/"), limit: 3 }, 2],
    ] as const) {
      const { chunks, end } = await streamed(request);
      assert.deepEqual([end, chunks.length], ["OK", count], JSON.stringify(request));
      for (const chunk of chunks.slice(0, -1)) assert.deepEqual(Object.keys(chunk), ["kvs"]);
      const merged = { ...chunks.at(-1), kvs: chunks.flatMap(({ kvs = [] }) => kvs) };
      assert.deepEqual(merged, { kvs: [], ...(await must(grpc, "Range", request)) });
    }
    await member.isIdle();
  });

  it("E11: refuses to sort and to filter, as etcd does", async () => {
    const sorted = await streamed({ ...under("k/"), sort_order: "DESCEND" });
    assert.equal(sorted.end, "(12) RangeStream does not support custom sort orders");
    const filtered = await streamed({ ...under("k/"), min_mod_revision: 2 });
    assert.equal(filtered.end, "(12) RangeStream does not support revision filters");
  });

  it("E11: follows its client's pace at one revision, even if a compaction overtakes it", async () => {
    await using raw = await connectRaw(member.port);
    const { records, spare, views } = member.server.budgets.user;
    const calls = [raw.open("RangeStream"), raw.open("RangeStream"), raw.open("RangeStream")];
    for (const call of calls) call.send(under("v/"));
    await Promise.all(calls.map(({ stream }) => once(stream, "response")));
    assert.equal(views.bytes, 3 * 2 ** 16);
    assert.ok(records.bytes + spare.bytes <= 3 * 4 * 2 ** 20);
    const revision = await putAll(member, ["v/000006", "v/new"]);
    const kvs: KeyValue[] = [];
    for await (const { range_response } of calls[0]?.answers() ?? [])
      kvs.push(...((range_response as Message).kvs ?? []));
    assert.deepEqual(
      kvs.map(({ value }) => value?.length),
      Array(7).fill(1_000_000),
    );
    await member.node.service.write({ kind: "compact", revision });
    assert.equal(await calls[1]?.status(), "(0)");
    calls[2]?.stream.close(8);
    await member.isIdle();
  });
});
