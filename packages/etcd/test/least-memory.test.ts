/** H219: the largest messages at the least sum. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { MEMORY_MB_MIN, memorySizes, setMemory } from "@caucus/base";
import { must } from "./client.ts";
import { startMember, startMembers } from "./member.ts";
import { fill, numbered, under } from "./writes.ts";

const MIB = 1_024 * 1_024;

before(() => setMemory(memorySizes(MEMORY_MB_MIN.member)));
after(() => setMemory(memorySizes()));

test("H219: the largest transactions of the largest values wait for each other, on any member", async (t) => {
  const node = { raft: { uncommittedBytesMax: memorySizes(MEMORY_MB_MIN.member).uncommitted } };
  const members = await startMembers(3, { node, etcd: { requestBytesMax: 4 * MIB } });
  t.after(() => Promise.all(members.map((member) => member[Symbol.asyncDispose]())));
  const success = [1.5 * MIB, 1.5 * MIB, MIB - 1_024].map((bytes, at) => ({
    request_put: { key: `k/${at}`, value: "v".repeat(bytes) },
  }));
  for (const member of members) {
    const client = member.connect();
    await Promise.all([1, 2].map(() => must(client, "Txn", { success })));
    assert.equal((await must(client, "Range", { key: "k/0" })).kvs?.[0]?.value?.length, 1.5 * MIB);
  }
});

test("H219: a sorted range beyond its budgets, and the largest revision of a watch, come whole", async () => {
  await using member = await startMember();
  await fill(member, "k/a", 16, 1.5 * MIB);
  await fill(member, "k/b", 5, 1.5 * MIB);
  const client = member.connect();
  const { kvs = [] } = await must(client, "Range", { ...under("k/"), sort_order: "DESCEND" });
  const keys = [...numbered("k/a", 16), ...numbered("k/b", 5)];
  assert.deepEqual(
    kvs.map(({ key }) => key),
    keys.toReversed(),
  );

  const watch = client.open("Watch");
  watch.send({ create_request: { ...under("k/a"), prev_kv: true } });
  await watch.next();
  await must(client, "DeleteRange", under("k/a"));
  assert.equal((await watch.next()).events?.length, 16);
  watch.cancel();
  await member.isIdle();
});

test("H261: a sorted range that would not fit is refused with its remedies, which work", async () => {
  await using member = await startMember();
  await fill(member, "k/", 22, 1.5 * MIB);
  const [client, sorted] = [member.connect(), { ...under("k/"), sort_target: "MOD" }];
  await assert.rejects(
    must(client, "Range", sorted),
    /at most 33554432 bytes with this node's memory_mb; ask for less with a limit/,
  );
  assert.equal((await must(client, "Range", { ...sorted, limit: 3 })).kvs?.length, 3);
  assert.equal((await must(client, "Range", under("k/"))).kvs?.length, 22);
  await member.isIdle();
});

test("N65: a small value is read before a crowd has its large ones", async () => {
  await using member = await startMember();
  await fill(member, "large", 1, MIB);
  await fill(member, "small", 1);
  const { service } = member.node;
  const sizes: (number | undefined)[] = [];
  const read = async (prefix: string): Promise<unknown> => {
    const { record } = await service.get(Buffer.from(numbered(prefix, 1).join()));
    return sizes.push(record?.value.length);
  };
  await Promise.all([...Array(100).fill("large"), "small"].map(read));
  assert.ok(sizes.indexOf(1) < 50, `${sizes.indexOf(1)} large values came first`);
  assert.equal(sizes.filter((size) => size === MIB).length, 100);
});
