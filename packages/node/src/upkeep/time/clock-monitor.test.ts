import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { EMPTY_CONFIGURATION, type Member } from "@caucus/raft";
import type { Identity } from "@caucus/rpc";
import { abortedWhen, testContext } from "../../../test/test-context.ts";
import { ClockMonitor, type ClockMonitorParts } from "./clock-monitor.ts";

const MEMBERS: readonly Member[] = [1, 2, 3].map((label) => ({
  key: `${label}`.repeat(32),
  label,
  rpcAddress: `h${label}:1`,
  apiAddress: `h${label}:2`,
}));
const [SELF] = MEMBERS as [Member];
const HOUR_MS = 3_600_000;

/**
 * Runs the watch of node 1 for some rounds. Returns its log and how often it
 * tried to hand over leadership.
 */
async function watch(
  ownErrorMs: readonly number[],
  answers: (address: string) => number | undefined,
  role: "leader" | "follower" = "leader",
) {
  const log: string[] = [];
  let round = 0;
  let handOvers = 0;
  const raft = {
    addressOf: ({ rpcAddress }: Member) => rpcAddress,
    configuration: () => ({
      ...EMPTY_CONFIGURATION,
      voters: MEMBERS.map(({ key }) => key),
      members: MEMBERS,
    }),
    driver: {
      view: () => ({ role }),
      transferLeadership: () => void handOvers++,
    },
  } as unknown as ClockMonitorParts["raft"];
  const nowMs = (): number => 1_000 + 5_000 * round;
  const context = testContext({
    self: SELF,
    clock: {
      monotonicMs: nowMs,
      wallMs: () =>
        10 * HOUR_MS + nowMs() + (ownErrorMs[Math.min(round, ownErrorMs.length - 1)] ?? 0),
    },
    logger: {
      ...silentLogger,
      warn: (message) => void log.push(message),
      info: (message) => void log.push(message),
    },
    signal: abortedWhen(() => round >= ownErrorMs.length),
    sleep: async () => void round++,
  });
  const clocks = new ClockMonitor({
    ...context,
    raft,
    identify: async (address) => {
      const errorMs = answers(address);
      if (errorMs === undefined) throw new Error("silent");
      const member = MEMBERS.find(({ rpcAddress }) => rpcAddress === address);
      return { member, wallMs: 10 * HOUR_MS + nowMs() + errorMs } as Identity;
    },
  });
  await clocks.run();
  return { clocks, handOvers, log };
}

test("N60: a node whose clock is far from most says so once, hands over, and says when it is right", async () => {
  const { clocks, handOvers, log } = await watch([HOUR_MS, HOUR_MS, HOUR_MS, 0], () => 0);
  assert.equal(log.length, 2);
  assert.match(log[0] ?? "", /^the clock of this node is 3600 s ahead of those of most voters/);
  assert.match(log[1] ?? "", /correct again/);
  assert.equal(handOvers, 1, "once a minute is enough");
  assert.equal(clocks.warning, undefined);
});

test("N60: a follower has nothing to hand over, and a clock behind is one too", async () => {
  const { clocks, handOvers } = await watch([-HOUR_MS], () => 0, "follower");
  assert.match(clocks.warning ?? "", /3600 s behind those of most voters/);
  assert.equal(clocks.errorMs, -HOUR_MS);
  assert.equal(handOvers, 0);
});

test("N60: without a majority that agrees nobody's clock is called wrong", async () => {
  const silent = await watch([HOUR_MS], (address) => (address === "h2:1" ? 0 : undefined));
  assert.deepEqual([silent.log, silent.clocks.dateMs()], [[], 0]);
  const differing = await watch([HOUR_MS], (address) => (address === "h2:1" ? 0 : -HOUR_MS));
  assert.deepEqual([differing.log, differing.clocks.dateMs()], [[], 0]);
});

test("N61: the date is that of the others when the own clock is wrong", async () => {
  const { clocks } = await watch([HOUR_MS], () => 0);
  assert.equal(clocks.dateMs(), 10 * HOUR_MS + 6_000);
});
