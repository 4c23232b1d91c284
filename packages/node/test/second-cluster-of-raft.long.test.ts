/** A founder of `startRaft` beside another cluster: its former one, or one that only had its port. */
import assert from "node:assert/strict";
import { describe, it, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { GrpcNodeCalls } from "@caucus/rpc";
import { createSecret } from "@caucus/security";
import { FormerCluster } from "../src/standalone/former-cluster.ts";
import { ALONE, afterLoss, idsIn, loggerOf, ONE, PATIENT, starter } from "./standalone-members.ts";

describe("N310: a founder that has lost its disk", { concurrency: true }, () => {
  it("stops once the others are back, and serves only while they are away", async (t) => {
    const [start, ...others] = await afterLoss(t);
    for (const member of others) await member.stop();
    const founder = await start(1, ALONE);
    assert.equal(await founder.propose(ONE, PATIENT), 1);
    const second = await start(2);
    const message = /has created a second cluster, whose commands are only in .* an empty dataDir/;
    assert.match(`${await founder.ended}`, message);
    await assert.rejects(founder.read(), { code: "unavailable", message });
    await assert.rejects(start(1, ALONE), message);
    assert.deepEqual(idsIn(second), [1, 2, 3]);
    await second.stop();
    assert.equal(await (await start(1, ALONE)).read(PATIENT), 1);
  });

  it("is not dialled after its removal, but notices the cluster that join names", async (t) => {
    const [start, ...others] = await afterLoss(t);
    await others[0].remove(1, PATIENT);
    await eventually("both know", () => others.every((member) => idsIn(member).length === 2));
    await (await start(1, ALONE)).stop();
    await assert.rejects(start(1, { join: start.addresses }), /has created a second cluster/);
  });

  it("only warns if its new cluster has another voter", async (t) => {
    const [start, ...others] = await afterLoss(t);
    for (const member of others) await member.stop();
    const warnings: string[] = [];
    const founder = await start(1, { ...ALONE, logger: loggerOf(warnings) });
    await (await starter(t, undefined))(2, { join: start.addresses.slice(0, 1) });
    await founder.promote(2, PATIENT);
    await start(3);
    await eventually("it warns", () => /may be two clusters.*knows member 1/.test(`${warnings}`));
    assert.equal(await founder.propose(ONE, PATIENT), 1);
  });
});

test("N310: a cluster is not stopped by one that had its port, or that has another secret", async (t) => {
  const secret = createSecret().reveal();
  const warnings: string[] = [];
  const [start] = await afterLoss(t, secret, loggerOf(warnings));
  const [listen, other] = [start.addresses[0], await starter(t, secret)];
  const asked = t.mock.method(GrpcNodeCalls.prototype, "admin");
  const successor = await other(2, { ...ALONE, listen });
  await eventually("it has asked both", () => asked.mock.callCount() >= 2);
  await Promise.allSettled(asked.mock.calls.map(({ result }) => result));
  assert.equal(await successor.propose(ONE, PATIENT), 1);
  await successor.stop();

  const dialled = t.mock.method(FormerCluster.prototype, "dialled");
  const stranger = await other(1, { ...ALONE, listen, secret: createSecret().reveal() });
  await eventually("it has been dialled", () => /can't be verified/.test(`${warnings}`));
  assert.equal(await stranger.propose(ONE, PATIENT), 1);
  assert.equal(dialled.mock.callCount(), 0);
});
