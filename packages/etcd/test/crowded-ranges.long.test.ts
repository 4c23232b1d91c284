/** What crowds of ranges of tiny keys add to the peak of a member in a process of its own. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { must } from "./client.ts";
import { forkMembers } from "./member-processes.ts";
import type { Message } from "./message.ts";
import { connectRaw } from "./raw-grpc.ts";
import { numbered, under } from "./writes.ts";

/** Half of the least memory of a member. */
const GROWTH_MB_MAX = 256;

/** Sends all requests at once, on four connections. */
async function assertBounded(
  t: TestContext,
  keys: number,
  method: string,
  requests: readonly Message[],
): Promise<void> {
  const [member] = await forkMembers(t, 1, { etcd: { txnOperationsMax: 1_000 } });
  const client = member.connect();
  for (let first = 0; first < keys; first += 1_000) {
    const success = numbered("k", 1_000, first).map((key) => ({
      request_put: { key, value: "v" },
    }));
    await must(client, "Txn", { success });
  }
  await using stack = new AsyncDisposableStack();
  const connections = await Promise.all([1, 2, 3, 4].map(() => connectRaw(member.port)));
  for (const connection of connections) stack.use(connection);
  const before = (await member.report()).residentBytesMax;
  const ends = requests.map((request, at) => {
    const call = (connections[at % 4] ?? assert.fail()).open(method);
    call.send(request);
    call.stream.end();
    return call.status();
  });
  assert.deepEqual(new Set(await Promise.all(ends)), new Set(["(0)"]));
  const growthMb = Math.round(((await member.report()).residentBytesMax - before) / 1e6);
  t.diagnostic(`the peak has grown by ${growthMb} MB`);
  assert.ok(growthMb < GROWTH_MB_MAX, `${growthMb} MB`);
}

test("E42: sixteen sorted ranges of 90,000 tiny keys take little more than their bytes", (t) => {
  const ranges = numbered("k", 16).map((key) => ({ ...under("k"), key, sort_target: "MOD" }));
  return assertBounded(t, 90_000, "Range", ranges);
});

test("N362: 4,000 transactions with small ranges take little more than their bytes", (t) => {
  const success = ["k000", "k001", "k002", "k003"].map((prefix) => ({
    request_range: { ...under(prefix), limit: 120 },
  }));
  return assertBounded(t, 4_000, "Txn", Array(4_000).fill({ success }));
});
