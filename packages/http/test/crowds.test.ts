/** H183: a crowd of lists or blocking queries is answered whole, however slow the node is. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { get, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { after, before, type TestContext, test } from "node:test";
import { Scheduler } from "@caucus/base";
import { steadyTime } from "@caucus/base/testing";
import { type RegistryNode, startRegistryNode } from "./registry-node.ts";

let one: RegistryNode;
const urlOf = (path: string) => `http://127.0.0.1:${one.port}${path}`;

async function put(path: string, body: string): Promise<void> {
  const answer = await fetch(urlOf(path), { method: "PUT", body });
  assert.equal(answer.status, 200, await answer.text());
}

before(async () => {
  one = await startRegistryNode();
  await put("/v1/kv/small/a", "1");
  for (const name of "abc") await put(`/v1/kv/large/${name}`, name.repeat(300_000));
  for (const Name of "ab") await put("/v1/session/create", JSON.stringify({ Name }));
});
after(() => one[Symbol.asyncDispose]());

/** `{n}` in the path stands for the number of a client. */
async function askAtOnce(count: number, path: string): Promise<void> {
  const answers = Array.from({ length: count }, async (_, n) => {
    const [answer] = await once(
      get(urlOf(path.replace("{n}", String(n))), { agent: false }),
      "response",
    );
    const body = await text(answer);
    assert.equal(answer.statusCode, 200, body);
    return body.replace(/"revision":\d+/g, "").length;
  });
  assert.equal(new Set(await Promise.all(answers)).size, 1);
}

/** Makes each piece of long work use up its slice, and block the thread for `stepMs`. */
function slowDown(t: TestContext, stepMs = 0): void {
  const { runFor } = Scheduler.prototype;
  const never = new Int32Array(new SharedArrayBuffer(4));
  const slowly: typeof runFor = function (this: Scheduler, owner, of, work) {
    if (of !== "long") return runFor.call(this, owner, of, work);
    runFor.call(this, owner, of, () => {
      Atomics.wait(never, 0, 0, stepMs);
      this.owe(1_000_000);
      work();
    });
  };
  t.mock.method(Scheduler.prototype, "runFor", slowly);
}

test("N66: 1,000 lists that wait for seconds are all answered, and no put is charged with their wait", async (t) => {
  steadyTime(t);
  slowDown(t, 4);
  let isListing = true;
  const lists = askAtOnce(1_000, "/api/kv?prefix=small/&timeout_ms=60000").finally(() => {
    isListing = false;
  });
  const write = async (): Promise<void> => {
    while (isListing) await put("/api/kv/bystander?timeout_ms=2500", "1");
  };
  await Promise.all([lists, write()]);
});

test("H28: a list whose deadline passes while it waits is not read", async (t) => {
  slowDown(t, 60);
  const answer = await fetch(urlOf("/api/kv?prefix=small/&consistency=local&timeout_ms=50"));
  assert.match(await answer.text(), /not finished within its timeout of 50 ms/);
});

for (const path of [
  "/v1/kv/small/?recurse&index=1",
  "/v1/kv/small/?keys&separator={n}&index=1",
  "/v1/session/list?index=1",
  "/v1/session/list?index=1&stale",
  "/v1/health/service/caucus?index=1",
  "/api/services?index=1",
  "/api/services/caucus?index=1",
]) {
  test(`H183: a crowd at ${path} is answered whole`, async (t) => {
    slowDown(t);
    await askAtOnce(400, `${path}&wait=1ms`);
  });
}

test("H183: a crowd with a compacted index is answered whole", async (t) => {
  const present = await fetch(urlOf("/v1/kv/small/?recurse"));
  await present.text();
  for (const value of "12") await put("/v1/kv/other", value);
  const { service } = one.node;
  await service.write({ kind: "compact", revision: service.status().revision });
  slowDown(t);
  await askAtOnce(
    400,
    `/v1/kv/small/?recurse&wait=1ms&index=${present.headers.get("x-consul-index")}`,
  );
});

test("H150: one turn of the event loop sends a shared body to only a few of its readers", async (t) => {
  const turn = { begun: 0, most: 0 };
  const { writeHead } = ServerResponse.prototype;
  t.mock.method(ServerResponse.prototype, "writeHead", function (this: unknown, ...head: []) {
    if (turn.begun++ === 0) setImmediate(() => Object.assign(turn, { begun: 0 }));
    turn.most = Math.max(turn.most, turn.begun);
    return Reflect.apply(writeHead, this, head);
  });
  await askAtOnce(60, "/v1/kv/large/?recurse");
  assert.ok(turn.most >= 1 && turn.most <= 8, `one turn has begun ${turn.most} answers`);
});
