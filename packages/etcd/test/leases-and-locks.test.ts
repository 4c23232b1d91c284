/** What takes time or waits. The rest is in fixtures/rows.txt. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type Call, type EtcdClient, must, TRANSPORTS } from "./client.ts";
import { type Member, startMember } from "./member.ts";
import type { Id, Message } from "./message.ts";
import { under } from "./writes.ts";

async function grant(client: EtcdClient, TTL = 60): Promise<Id> {
  return (await must(client, "LeaseGrant", { TTL })).ID as Id;
}

function begin(client: EtcdClient, method: string, request: Message): Call {
  const call = client.open(method);
  call.send(request);
  call.halfClose();
  return call;
}

function hasKeys(client: EtcdClient, prefix: string, count: number): Promise<unknown> {
  return eventually(
    `${count} keys`,
    async () => (await must(client, "Range", under(prefix))).count === count,
  );
}

let member: Member;

/** The tests of a suite share a member. */
function shareMember(): void {
  before(async () => {
    member = await startMember();
  });
  after(async () => {
    await member.isIdle();
    await member[Symbol.asyncDispose]();
  });
}

describe("leases", { concurrency: true }, () => {
  shareMember();

  for (const by of TRANSPORTS) {
    it(`each lease that expires deletes its keys in one revision, by ${by}`, async () => {
      const client = member.connect(by);
      const watch = begin(client, "Watch", {
        create_request: { ...under(`${by}/e`), filters: ["NOPUT"] },
      });
      await watch.next();
      const startMs = performance.now();
      const [one, other, long] = [
        await grant(client, 1),
        await grant(client, 1),
        await grant(client),
      ];
      assert.ok(BigInt(one) > 0n);
      for (const name of ["ez", "ea", "em", "eo"])
        await must(client, "Put", { key: `${by}/${name}`, lease: name === "eo" ? other : one });
      const ended = new Map<unknown, string[]>();
      while (ended.size < 2)
        for (const { kv } of (await watch.next()).events ?? [])
          ended.set(kv.mod_revision, [...(ended.get(kv.mod_revision) ?? []), kv.key.slice(-2)]);
      assert.ok(performance.now() - startMs >= 2_000);
      assert.deepEqual(new Set([...ended.values()].map(String)), new Set(["ea,em,ez", "eo"]));
      watch.cancel();
      const left = async (): Promise<number> =>
        (await must(client, "LeaseTimeToLive", { ID: long })).TTL ?? 0;
      const before = await left();
      assert.equal((await must(client, "LeaseKeepAlive", { ID: long })).TTL, 60);
      assert.ok(before <= 58 && (await left()) > before);
    });

    it(`renewals are answered in order, and their stream ends after the last, by ${by}`, async () => {
      const client = member.connect(by);
      const ID = await grant(client);
      const ids = Array.from({ length: 300 }, (_, place) => (place % 3 === 0 ? ID : -place));
      const call = client.open("LeaseKeepAlive");
      for (const each of ids) call.send({ ID: each });
      call.halfClose();
      for (const each of ids) {
        const answer = await call.next();
        assert.deepEqual([answer.ID, answer.TTL], [each, each === ID ? 60 : undefined]);
      }
      assert.deepEqual(await call.next(), { end: "OK" });
    });
  }
});

describe("locks and elections", { concurrency: true }, () => {
  shareMember();

  for (const by of TRANSPORTS) {
    it(`a lock goes to its waiters in order, without one that gave up or lost its lease, by ${by}`, async () => {
      const client = member.connect(by);
      const name = `${by}/lock`;
      const { key } = await must(client, "Lock", { name });
      const waiters: { lease: Id; call: Call }[] = [];
      while (waiters.length < 3) {
        const lease = await grant(client);
        waiters.push({ lease, call: begin(client, "Lock", { name, lease }) });
        await hasKeys(client, name, 1 + waiters.length);
      }
      const [impatient, unlucky, next] = waiters;
      impatient?.call.cancel();
      await must(client, "LeaseRevoke", { ID: unlucky?.lease ?? 0 });
      assert.equal((await unlucky?.call.next())?.end, "(5) etcdserver: requested lease not found");
      await hasKeys(client, name, 2);
      const freed = await must(client, "Unlock", { key });
      const held = await next?.call.next();
      assert.equal(held?.["key"], `${name}/${BigInt(next?.lease ?? 0).toString(16)}`);
      assert.equal((held?.header?.revision ?? 0) >= (freed.header?.revision ?? 0), true);
    });

    it(`an observer learns of each leader and each of its values, by ${by}`, async () => {
      const client = member.connect(by);
      const name = `${by}/vote`;
      const observer = begin(client, "Observe", { name });
      const seen = async (): Promise<string | undefined> => (await observer.next()).kv?.value;
      const { leader } = await must(client, "Campaign", {
        name,
        lease: await grant(client),
        value: "a",
      });
      assert.equal(await seen(), "a");
      const rival = must(client, "Campaign", { name, lease: await grant(client), value: "d" });
      for (const value of ["b", "c"]) await must(client, "Proclaim", { leader, value });
      await must(client, "Resign", { leader });
      await rival;
      assert.deepEqual([await seen(), await seen(), await seen()], ["b", "c", "d"]);
      observer.cancel();
    });
  }
});
