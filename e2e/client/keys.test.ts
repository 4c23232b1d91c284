import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { withClient } from "@caucus/cli/testing";
import { z } from "zod";

const User = z.object({ name: z.string(), born: z.string().transform((text) => new Date(text)) });
const ANN = { name: "Ann", born: "2000-01-01" };

test("values are text, bytes, or JSON that a schema checks both ways", () =>
  withClient(async (client) => {
    const bytes = new Uint8Array(1_000_000).fill(0xff);
    const { revision } = await client.bytes().write("u/1", bytes);
    const users = client.json(User);
    await assert.rejects(users.get("u/1"), { code: "invalid_value", message: /"u\/1".*not JSON/ });
    await users.write("u/1", ANN);
    assert.deepEqual((await client.bytes().get("u/1", { revision }))?.value, bytes);
    assert.equal((await users.list("u/")).entries[0]?.value.born.getUTCFullYear(), 2000);
    assert.equal((await client.get("u/1"))?.value, JSON.stringify(ANN));
    await client.write("saved-on-windows", `\uFEFF${JSON.stringify(ANN)}\r\n`);
    assert.equal((await users.get("saved-on-windows"))?.value.name, "Ann");
    await client.compact(revision + 1);
    await assert.rejects(client.get("u/1", { revision }), { code: "compacted", oldestRevision: 3 });
  }));

test("wrong uses do not compile, and are refused if they run anyway", () =>
  withClient(async (client) => {
    const users = client.json(User);
    const invalid = { code: "invalid_value", outcome: "not_applied" };
    // @ts-expect-error: a value of another schema
    await assert.rejects(users.write("a", { title: "" }), { ...invalid, message: /name: / });
    // @ts-expect-error: the same within a transaction
    await assert.rejects(users.transaction().put("a", 1).commit(), invalid);
    // @ts-expect-error: JSON without json()
    await assert.rejects(client.write("a", ANN), invalid);
    // @ts-expect-error: a missing option
    await assert.rejects(client.lease({}), /ttlMs must be an integer from 1000/);
    // @ts-expect-error: a lock without its token
    await assert.rejects(client.write("a", "", { lock: { name: "l" } }), /token must be/);
    // @ts-expect-error: a token without its lock
    await assert.rejects(client.write("a", "", { lock: 7 }), /lock is missing/);
    // @ts-expect-error: a misspelt condition
    await assert.rejects(users.transaction().if({ key: "a", exist: true }).commit(), /exist/);
    await assert.rejects(
      client.lock("..", () => {}),
      /name must be text other than/,
    );
    await assert.rejects(client.json().write("a", 1n), invalid);
    assert.equal(await client.get("a"), undefined);
    await users.write("a", ANN);
    for await (const change of users.watch("", { from: 1, until: 2 })) {
      // @ts-expect-error: a deletion has no value
      assert.equal(change.value.name, "Ann");
      // @ts-expect-error: what is read is a Date
      if (change.type === "put") assert.equal(change.value.born.length, undefined);
    }
  }));

test("a transaction runs one of its branches, with others within it", () =>
  withClient(async (client) => {
    const empty = client.json(z.number()).transaction();
    const inner = empty.if({ key: "a", value: 1 }).delete({ prefix: "a" }, { previous: true });
    const create = empty.if({ key: "a", modRevision: 0 }).put("a", 1).else().get("a").nest(inner);
    assert.equal((await create.commit()).succeeded, true);
    const { results, revision, succeeded } = await create.commit();
    const [found, deleted] = [results[0], results[1]?.txn?.results[0]];
    assert.deepEqual(
      [succeeded, revision, found?.records[0]?.value, deleted?.records[0]?.value],
      [false, 3, 1, 1],
    );
  }));

test("a watch and a mirror see a large revision whole, and the end of a lease", () =>
  withClient(async (client) => {
    await client.write("old", "");
    await using mirror = await client.mirror("");
    const watch = client.watch("", { until: 5 });
    assert.equal(await watch.start, 2);
    const large = "é".repeat(400_000);
    await client.transaction().put("a", large).put("b", large).put("c", large).commit();
    {
      await using lease = await client.lease({ ttlMs: 60_000 });
      await client.write("old", "leased", { lease });
    }
    const seen: string[] = [];
    for await (const { isLast, key, type } of watch)
      seen.push(`${type} ${key}${isLast ? "." : ""}`);
    assert.deepEqual(seen, ["put a", "put b", "put c.", "put old.", "revoked old."]);
    await eventually("the mirror", () => mirror.revision === 5);
    assert.deepEqual([mirror.keys(), mirror.get("c")], [["a", "b", "c"], large]);
  }));

test("a session takes more writes at once than the cluster keeps answers", () =>
  withClient(async (client) => {
    await using session = await client.session();
    await Promise.all(Array.from({ length: 100 }, () => session.json().write("a", 1)));
    assert.equal((await client.get("a"))?.version, 100);
  }));
