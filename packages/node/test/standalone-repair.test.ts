/** `startRaft` after the loss of a disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { createSecret } from "@caucus/security";
import { ALONE, afterLoss, idsIn, LISTENING, ONE, PATIENT } from "./standalone-members.ts";

test("N310: a founder that has lost its disk creates no cluster, even after its removal, and returns as it is told", async (t) => {
  const [start, second] = await afterLoss(t, createSecret().reveal());
  const message = /lost its disk, so it creates no second.*call remove\(1\).* with join: \["127/;
  await assert.rejects(start(1, LISTENING), { code: "conflict", message });
  await second.remove(1, PATIENT);
  await assert.rejects(start(1, ALONE), { code: "conflict", message });
  const returned = await start(1, { join: start.addresses });
  await returned.promote(1, PATIENT);
  assert.equal(await returned.propose(ONE, PATIENT), 3);
});

test("a member that waits for the removal of its old self says so, even without a logger", async (t) => {
  const [start, second] = await afterLoss(t);
  const warned = t.mock.method(process, "emitWarning", () => {});
  const giveUp = new AbortController();
  t.after(() => giveUp.abort());
  const returning = start(1, { join: start.addresses, signal: giveUp.signal });
  await eventually("it warns", () =>
    warned.mock.calls.some((call) => /waits to join.*remove\(1\)/.test(`${call.arguments[0]}`)),
  );
  await second.remove(1, PATIENT);
  assert.equal(await (await returning).read(PATIENT), 2);
});

test("N311: any member removes any, but never the last voter or one that the majority needs", async (t) => {
  const [start, ...others] = await afterLoss(t);
  const [leader, follower] =
    others[0].driver.view().role === "leader" ? others : [others[1], others[0]];
  const [leaderId, followerId] = leader === others[0] ? [2, 3] : [3, 2];
  await assert.rejects(follower.remove(4), /id must be that of a member \(1, 2, 3\), not 4/);
  await assert.rejects(leader.remove(followerId, { timeoutMs: 1_000 }), {
    outcome: "not_applied",
    message: /remaining voters are down/,
  });
  await follower.remove(1, PATIENT);
  assert.deepEqual(idsIn(follower), [2, 3]);
  const learner = await start(1, { join: start.addresses });
  await learner.remove(1, PATIENT);
  await follower.remove(leaderId, PATIENT);
  assert.deepEqual(idsIn(follower), [followerId]);
  await assert.rejects(follower.remove(followerId, PATIENT), { code: "conflict" });
  assert.equal(await follower.propose(ONE, PATIENT), 3);
});
