import assert from "node:assert/strict";
import { test } from "node:test";
import type { Configuration } from "@caucus/raft";
import { MemoryIdentityStore } from "@caucus/storage";
import { CLUSTER, FIVE_MEMBERS, stateOf } from "../../../test/autopilot-states.ts";
import { abortedWhen, testContext } from "../../../test/test-context.ts";
import { readIntention, writeIntention } from "./intention.ts";
import { JoinLoop, type JoinLoopParts } from "./join-loop.ts";
import type { JoinAnswer } from "./joiner.ts";

const [ONE, TWO] = FIVE_MEMBERS;

/** Runs a member that wants to vote, one round for each given state of its log. */
async function looksAt(
  logs: readonly { configuration: Configuration; isConfigurationCommitted: boolean }[],
  answer: JoinAnswer,
): Promise<{ announced: number; asked: number; wantsVote: boolean; request: JoinLoop }> {
  const { key, label } = TWO;
  const identity = new MemoryIdentityStore({
    memberKey: key,
    label,
    startCounter: 1,
    cluster: CLUSTER,
    promise: undefined,
    receipts: {},
  });
  await writeIntention(identity, { kind: "joining" });
  let asked = 0;
  let turn = 0;
  let announced = 0;
  const request = new JoinLoop({
    ...testContext({
      self: TWO,
      signal: abortedWhen(() => turn >= logs.length),
      sleep: async () => void turn++,
    }),
    identity,
    removed: () => void announced++,
    raft: {
      cluster: CLUSTER,
      status: () => logs[turn],
      configuration: () => logs[turn]?.configuration,
      isRecorded: () => true,
      addressOf: () => ONE.rpcAddress,
    },
    transport: { silentMs: () => 0 },
    routing: { route: { kind: "other", leader: ONE } },
    joiner: {
      ask: () => {
        asked++;
        return Promise.resolve(answer);
      },
    },
  } as unknown as JoinLoopParts);
  await request.run();
  return { announced, asked, wantsVote: readIntention(identity)?.kind === "joining", request };
}

test("N47: a member goes on asking for its vote until the change that grants it is committed", async () => {
  const learner = {
    configuration: stateOf([ONE], [TWO]).configuration,
    isConfigurationCommitted: true,
  };
  const { configuration } = stateOf([ONE, TWO]);
  const granted = { configuration, isConfigurationCommitted: false };
  const lost = await looksAt([granted, learner], { kind: "member" });
  assert.deepEqual([lost.asked, lost.wantsVote], [2, true]);
  const kept = await looksAt([granted, { ...granted, isConfigurationCommitted: true }], {
    kind: "member",
  });
  assert.deepEqual([kept.asked, kept.wantsVote], [1, false]);
});

test("N48: a member that learns of its removal, by its log or by an answer, asks no more and goes on", async () => {
  const learner = stateOf([ONE], [TWO]).configuration;
  const removed = { ...stateOf([ONE]).configuration, removed: [TWO.key] };
  const logs = [true, false, true].map((isConfigurationCommitted, turn) => ({
    configuration: turn === 0 ? learner : removed,
    isConfigurationCommitted,
  }));
  const byLog = await looksAt(logs, { kind: "wait", message: "later" });
  assert.deepEqual(
    [byLog.asked, byLog.request.isRemoved, byLog.request.open],
    [2, true, undefined],
  );
  const byAnswer = await looksAt(logs, { kind: "removed", message: "key 2 was removed" });
  assert.deepEqual([byAnswer.asked, byAnswer.request.isRemoved], [1, true]);
  assert.deepEqual([byLog.announced, byAnswer.announced], [1, 1]);
});
