import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { waitersAre, withClient } from "@caucus/cli/testing";

const LOST = { code: "lock_lost" };
const never = (): never => assert.fail("it got the lock");

test("twenty contenders count to twenty, with rising tokens, and leave nothing behind", () =>
  withClient(async (client) => {
    const tokens: number[] = [];
    const count = (): Promise<unknown> =>
      client.lock("locks/a b", async (lock) => {
        tokens.push(lock.token);
        await client.write("n", `${Number((await client.get("n"))?.value ?? 0) + 1}`, { lock });
      });
    await Promise.all(Array.from({ length: 20 }, count));
    assert.deepEqual(
      (await client.list("")).entries.map(({ value }) => value),
      ["20"],
    );
    assert.deepEqual(
      tokens,
      tokens.toSorted((a, b) => a - b),
    );
    assert.deepEqual((await client.leases.list()).leases, []);
  }));

test("who tries, waits too long or is aborted leaves the queue at once", () =>
  withClient((client) =>
    client.lock("l", async () => {
      for (const waitMs of [0, 1])
        await assert.rejects(client.lock("l", never, { waitMs }), { code: "lock_held" });
      const stopping = new AbortController();
      const waiting = client.lock("l", never, { signal: stopping.signal });
      await waitersAre(client, "l", 1);
      stopping.abort();
      await assert.rejects(waiting, { code: "aborted" });
      assert.equal((await client.showLock("l")).waiters, 0);
    }),
  ));

test("a waiter whose lease is revoked is told so, and does not queue again", () =>
  withClient((client) =>
    client.lock("l", async (held) => {
      const told = assert.rejects(client.lock("l", never), { ...LOST, message: /was revoked/ });
      await waitersAre(client, "l", 1);
      const { leases } = await client.leases.list();
      await client.leases.revoke(`${leases.find(({ id }) => id !== held.lease)?.id}`);
      await told;
      assert.equal((await client.showLock("l")).waiters, 0);
    }),
  ));

test("a lost lock rejects, whether its work notices, returns or throws", () =>
  withClient(async (client) => {
    await assert.rejects(
      client.lock("l", ({ lease }) => client.leases.revoke(lease)),
      LOST,
    );
    await assert.rejects(
      client.lock("l", ({ lease }) => client.leases.revoke(lease).then(never)),
      LOST,
    );
    const deletion = client.transaction().delete({ prefix: "l/" });
    await assert.rejects(
      client.lock("l", ({ signal }) => Promise.all([once(signal, "abort"), deletion.commit()])),
      LOST,
    );
    const block = (): unknown =>
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_000);
    await assert.rejects(client.lock("l", block, { ttlMs: 1_000 }), LOST);
  }));

test("work that fails releases its lock, and the token is then refused", () =>
  withClient(async (client) => {
    await assert.rejects(client.lock("l", never), /it got the lock/);
    const lock = await client.lock("l", (held) => held, { waitMs: 0 });
    const refused = { ...LOST, outcome: "not_applied" };
    await assert.rejects(client.delete("a", { lock }), refused);
    await client.lock("l", () =>
      assert.rejects(client.transaction().put("a", "").commit({ lock }), refused),
    );
  }));

test("an observer sees each leader, what it proclaims, and nobody", () =>
  withClient(async (client) => {
    const leaders = client.observe("e")[Symbol.asyncIterator]();
    const sees = async (value?: string): Promise<void> =>
      assert.equal((await leaders.next()).value?.value, value);
    await sees(undefined);
    let second: Promise<void> | undefined;
    const proclaim = await client.elect("e", "one", async ({ proclaim }) => {
      await sees("one");
      second = client.elect("e", "two", () => sees("two"));
      await waitersAre(client, "e", 1);
      await Promise.all([sees("first"), proclaim("first")]);
      return proclaim;
    });
    await assert.rejects(proclaim("late"), LOST);
    await second;
    await sees(undefined);
  }));
