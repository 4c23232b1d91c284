import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient } from "../src/index.ts";
import { scriptedCluster } from "./scripted-cluster.ts";

const WRITTEN = { revision: 7, index: 12, term: 3 };

test("a value that JSON would change is refused, with the place of the loss", async (t) => {
  const { client, requests } = scriptedCluster(t, {});
  const lost = [
    ...[
      Number.NaN,
      Number.NEGATIVE_INFINITY,
      Object(Number.NaN),
      undefined,
      1n,
      Symbol(),
      () => {},
    ],
    ...[new Map([[1, 2]]), new Set([1]), /a/, new Error("a"), new Date(Number.NaN)],
    ...[Uint8Array.of(1), new ArrayBuffer(1), Promise.resolve(1), { toJSON: () => Number.NaN }],
  ];
  const refused = { code: "invalid_value", outcome: "not_applied" };
  for (const value of lost) {
    await assert.rejects(client.json().write("k", value), refused);
    const deep = client
      .json()
      .transaction()
      .put("k", { a: [value] });
    await assert.rejects(deep.commit(), { ...refused, message: /a\.0 is .*JSON can't hold/ });
  }
  assert.equal(requests.length, 0);
});

test("what JSON keeps is written", async (t) => {
  const { bodies, client } = scriptedCluster(t, { answer: () => WRITTEN });
  const shared = { a: 1 };
  const instance = new (class {
    readonly x = 1;
  })();
  const kept = [
    [null, "null"],
    ["\ud800", '"\\ud800"'],
    [{ a: undefined }, "{}"],
    [new Date(0), '"1970-01-01T00:00:00.000Z"'],
    [new URL("a:b"), '"a:b"'],
    [[shared, shared], '[{"a":1},{"a":1}]'],
    [instance, '{"x":1}'],
    [Object.create(null), "{}"],
  ];
  for (const [value, text] of kept) {
    await client.json().write("k", value);
    assert.equal(JSON.parse(bodies.at(-1) ?? "").value, text);
  }
});

test("no request is sent with half a character, or with a number that would become null", async (t) => {
  const { client, requests, subscriptions } = scriptedCluster(t, {});
  const half = "a\ud83d";
  for (const call of [
    () => client.write(half, ""),
    () => client.write("k", half),
    () => client.write("k", "", { lock: { name: half, token: 1 } }),
    () => client.get(half),
    () => client.list(half),
    () => client.list("", { after: half }),
    () => client.transaction().delete({ prefix: half }).commit(),
    () => client.transaction().if({ key: "k", modRevision: Number.NaN }).commit(),
    () => client.setRetention({ ageMaxMs: Number.POSITIVE_INFINITY }),
    () => client.auth.setQuota("p", { keysMax: Number.NaN }),
    () => client.auth.setRole("r", { limits: new Map() as never }),
    () => client.transferLeadership(Number.NaN),
  ]) {
    await assert.rejects(call(), { code: "invalid_argument" }, `${call}`);
  }
  assert.equal(requests.length, 0);
  await assert.rejects(client.watch(half)[Symbol.asyncIterator]().next(), /lone surrogate/);
  assert.equal(subscriptions.length, 0);
});

test("one endpoint as text gets one message", () => {
  assert.throws(() => createClient({ endpoints: "http://a:1" as never }), {
    message: 'endpoints must be a list such as ["http://host:port"], not "http://a:1"',
  });
});
