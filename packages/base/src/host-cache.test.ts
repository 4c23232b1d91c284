import assert from "node:assert/strict";
import dns from "node:dns";
import { type TestContext, test } from "node:test";
import { setImmediate as endOfTurn } from "node:timers/promises";
import { HostCache } from "./host-cache.ts";

const NAME = "member.invalid";

/** Each lookup waits until the test answers it, with an address or with the code of an error. */
function heldLookups(t: TestContext): ((answer: string) => void)[] {
  const held: ((answer: string) => void)[] = [];
  const lookup = (): Promise<unknown> =>
    new Promise((resolve, reject) => {
      held.push((answer) => {
        if (answer.startsWith("E")) reject(Object.assign(new Error(answer), { code: answer }));
        else resolve([{ address: answer, family: 4 }]);
      });
    });
  t.mock.method(dns.promises, "lookup", lookup);
  return held;
}

async function firstOf(hosts: HostCache): Promise<string | undefined> {
  return (await hosts.addressesOf(NAME))[0]?.address;
}

test("the last address serves while a lookup is slow, and a name that moves is followed", async (t) => {
  const [held, hosts] = [heldLookups(t), new HostCache()];
  const first = [firstOf(hosts), firstOf(hosts)];
  assert.equal(held.length, 1);
  assert.ok(hosts.isAwaited(NAME));
  held.pop()?.("127.0.0.1");
  assert.deepEqual(await Promise.all(first), ["127.0.0.1", "127.0.0.1"]);
  assert.equal(await firstOf(hosts), "127.0.0.1");
  assert.ok(!hosts.isAwaited(NAME));
  held.pop()?.("127.0.0.2");
  await endOfTurn();
  assert.equal(await firstOf(hosts), "127.0.0.2");
  held.pop()?.("127.0.0.2");
  await endOfTurn();
  const quick = firstOf(hosts);
  held.pop()?.("127.0.0.3");
  assert.equal(await quick, "127.0.0.3");
});

test("the last address outlasts failed lookups, but not a name that stays gone", async (t) => {
  const [held, hosts] = [heldLookups(t), new HostCache()];
  let nowMs = 0;
  t.mock.method(Date, "now", () => nowMs);
  const after = (answer: string): Promise<unknown> => {
    const found = firstOf(hosts);
    held.pop()?.(answer);
    return found;
  };
  await assert.rejects(after("EAI_AGAIN"), { code: "EAI_AGAIN" });
  await after("127.0.0.1");
  assert.equal(await after("ENOTFOUND"), "127.0.0.1");
  nowMs = 60_000;
  assert.equal(await after("EAI_AGAIN"), "127.0.0.1");
  await assert.rejects(after("ENOTFOUND"), { code: "ENOTFOUND" });
});
