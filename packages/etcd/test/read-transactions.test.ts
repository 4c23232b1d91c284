/** Transactions that only read, whose ranges take many pages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, type EtcdClient, must, TRANSPORTS } from "./client.ts";
import { startMember } from "./member.ts";
import type { Message } from "./message.ts";
import { connectRaw } from "./raw-grpc.ts";
import { fill, numbered, putAll, under } from "./writes.ts";

const TOO_LARGE = /the result must have at most 4194304 bytes/;

function txnOf(...ranges: readonly Message[]): Message {
  return { success: ranges.map((range) => ({ request_range: range })) };
}

/** The range is asked for alone, in a transaction, and in one within another. */
async function assertAsAlone(client: EtcdClient, range: Message): Promise<void> {
  const { header, ...alone } = await must(client, "Range", range);
  const first = { response_range: { header: { revision: header?.revision }, ...alone } };
  const success = [{ request_range: range }, { request_txn: txnOf(range) }];
  const { responses } = await must(client, "Txn", { success });
  const inner = { response_txn: { header: {}, succeeded: true, responses: [first] } };
  assert.deepEqual(responses, [first, inner], JSON.stringify(range));
}

for (const transport of TRANSPORTS) {
  test(`N362: over ${transport}, the limit of a result is measured on what it answers`, async () => {
    await using member = await startMember();
    await fill(member, "k/", 1_500, 4_000);
    const client = member.connect(transport);
    for (const asked of [
      { limit: 1, sort_order: "DESCEND" },
      { limit: 1, sort_target: "CREATE", sort_order: "ASCEND" },
      { limit: 300, sort_target: "MOD", sort_order: "DESCEND" },
      { min_mod_revision: 1_000_000 },
      { limit: 2, min_mod_revision: 3 },
      { keys_only: true, sort_target: "VALUE", sort_order: "DESCEND" },
      { keys_only: true },
      { count_only: true },
      { limit: 400 },
    ])
      await assertAsAlone(client, { ...under("k/"), ...asked });
    for (const asked of [{}, { sort_order: "DESCEND" }, { sort_order: "DESCEND", limit: 1_100 }]) {
      const { end } = await ask(client, "Txn", txnOf({ ...under("k/"), ...asked }));
      assert.match(`${end}`, TOO_LARGE);
    }
    const half = { ...under("k/"), limit: 600 };
    const { end } = await ask(client, "Txn", txnOf(half, { ...half, sort_order: "DESCEND" }));
    assert.match(`${end}`, TOO_LARGE);
    await member.isIdle();
  });
}

test("N362: large values that are displaced or filtered out don't count in the result", async () => {
  await using member = await startMember();
  await fill(member, "k/a", 4, 1_500_000);
  await fill(member, "k/b", 4);
  const client = member.connect();
  await assertAsAlone(client, { ...under("k/"), limit: 4, sort_order: "DESCEND" });
  const singles = numbered("k/a", 4).map((key) => ({ key, min_mod_revision: 1_000 }));
  assert.equal((await must(client, "Txn", txnOf(...singles))).responses?.length, 4);
  const { end } = await ask(client, "Txn", txnOf(...singles.map(({ key }) => ({ key }))));
  assert.match(`${end}`, TOO_LARGE);
});

test("E42: the limit of keys of a sorted range is measured on what it answers", async () => {
  await using member = await startMember();
  await fill(member, "k/", 102_000);
  const [client, range] = [member.connect(), { ...under("k/"), sort_order: "DESCEND" }];
  const { count, kvs = [] } = await must(client, "Range", { ...range, limit: 51_000 });
  assert.deepEqual([count, kvs.length, kvs[0]?.key], [102_000, 51_000, "k/101999"]);
  assert.match(`${(await ask(client, "Range", range)).end}`, /at most 100000 keys/);
  assert.match(`${(await ask(client, "Txn", txnOf(range))).end}`, TOO_LARGE);
});

test("H29: a transaction that finds no memory holds none, and is then read at one later revision", async () => {
  await using member = await startMember();
  await fill(member, "k/", 1_000, 3_000);
  const budget = member.server.budgets.user.responses;
  await using raw = await connectRaw(member.port);
  // Nobody reads these answers.
  const unread = Array.from({ length: 40 }, () => raw.open("Txn"));
  let answered = 0;
  for (const call of unread) {
    call.stream.once("response", () => answered++);
    call.send(txnOf(under("k/")));
    call.stream.pause().end();
  }
  await eventually("each is answered or waits", () => answered + budget.waiting === unread.length);
  const { waiting } = budget;
  assert.ok(waiting > 0);
  const range = { ...under("k/"), limit: 500 };
  const late = must(member.connect(), "Txn", txnOf(range, { ...range, sort_target: "MOD" }));
  await eventually("another one waits", () => budget.waiting > waiting);
  assert.ok(budget.bytes <= budget.max, `${budget.bytes} bytes`);
  const revision = await putAll(member, numbered("k/", 1_000));
  for (const call of unread) call.stream.close();
  const { header, responses = [] } = await late;
  const revisions = responses.flatMap(({ response_range: { kvs = [] } = {} }) =>
    kvs.map((kv) => kv.mod_revision),
  );
  assert.deepEqual([header?.revision, revisions], [revision, Array(1_000).fill(revision)]);
  await member.isIdle();
});
