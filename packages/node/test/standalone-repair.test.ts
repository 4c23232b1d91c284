/** `startRaft` after the loss of a disk, and beside other clusters. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { describe, it, type TestContext, test } from "node:test";
import { type Logger, silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { GrpcNodeCalls } from "@caucus/rpc";
import { createSecret } from "@caucus/security";
import { FormerCluster } from "../src/standalone/former-cluster.ts";
import { MemberRequests } from "../src/standalone/member-requests.ts";
import { type Counter, ONE, type Starter, starter } from "./standalone-members.ts";

const PATIENT = { timeoutMs: 60_000 };
const ALONE = { join: [] };
/** The wait ends when the others have dialled, however busy the machine is. */
const LISTENING = { join: [], listenFirstMs: 60_000 };

/** Member 1 founds a cluster, which grows to three voters and counts to 2. Then it loses its disk. */
async function afterLoss(
  t: TestContext,
  secret?: string,
  logger: Logger = silentLogger,
): Promise<[Starter, Counter, Counter]> {
  const start = await starter(t, secret);
  const founder = await start(1, ALONE);
  const [second, third] = [await start(2, { logger }), await start(3)];
  for (const id of [2, 3]) await founder.promote(id, PATIENT);
  for (const member of [second, third]) await member.propose(ONE, PATIENT);
  await founder.stop();
  rmSync(start.dataDirOf(1), { recursive: true });
  await eventually("another leads", () =>
    [second, third].some(({ driver }) => driver.view().role === "leader"),
  );
  return [start, second, third];
}

function loggerOf(warnings: string[]): Logger {
  return { ...silentLogger, warn: (message) => void warnings.push(message) };
}

const idsIn = ({ driver }: Counter): number[] =>
  driver.status().configuration.members.map(({ label }) => label);

describe("N310: a founder that has lost its disk", { concurrency: true }, () => {
  it("creates no cluster, even after its removal, and returns as it is told", async (t) => {
    const [start, second] = await afterLoss(t, createSecret().reveal());
    const message = /lost its disk, so it creates no second.*call remove\(1\).* with join: \["127/;
    await assert.rejects(start(1, LISTENING), { code: "conflict", message });
    await second.remove(1, PATIENT);
    await assert.rejects(start(1, ALONE), { code: "conflict", message });
    const returned = await start(1, { join: start.addresses });
    await returned.promote(1, PATIENT);
    assert.equal(await returned.propose(ONE, PATIENT), 3);
  });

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

test("N310: members that list nobody, as those of 0.6.0, keep a founder from starting, but stop none", async (t) => {
  const [start, second, third] = await afterLoss(t);
  const error = { code: "unsupported", message: "" } as const;
  t.mock.method(GrpcNodeCalls.prototype, "admin", async () => ({ kind: "failed", error }));
  await assert.rejects(start(1, LISTENING), /creates no second cluster.*knows a member at/);
  for (const member of [second, third]) await member.stop();
  const warnings: string[] = [];
  const founder = await start(1, { ...ALONE, logger: loggerOf(warnings) });
  await start(2);
  await eventually("it warns", () => /may be two clusters/.test(`${warnings}`));
  assert.equal(await founder.propose(ONE, PATIENT), 1);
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
  const older = t.mock.method(MemberRequests.prototype, "accept");
  older.mock.mockImplementation((_write, reply) =>
    reply({ kind: "refused", reason: "not-understood" }),
  );
  await assert.rejects(follower.remove(1, PATIENT), {
    code: "unsupported",
    outcome: "not_applied",
    message: /runs 0.6.0/,
  });
  older.mock.restore();
  await follower.remove(1, PATIENT);
  assert.deepEqual(idsIn(follower), [2, 3]);
  const learner = await start(1, { join: start.addresses });
  await learner.remove(1, PATIENT);
  await follower.remove(leaderId, PATIENT);
  assert.deepEqual(idsIn(follower), [followerId]);
  await assert.rejects(follower.remove(followerId, PATIENT), { code: "conflict" });
  assert.equal(await follower.propose(ONE, PATIENT), 3);
});
