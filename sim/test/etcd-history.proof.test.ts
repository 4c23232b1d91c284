/** What clients of the etcd API see of real processes that are slow, are killed, hang and are cut off. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { LAST_RELEASE, setDelays, setFaults, whyMissing } from "@caucus/cli/testing";
import { EARLY_COMMIT_MUTANTS } from "../src/raft/early-commit-mutants.ts";
import { checkEtcdHistory, refuteEtcdHistory, type Scene } from "./etcd-history.ts";
import { checkMixedHistory } from "./mixed-history.ts";
import { CUT_LINKS, DELAY_MS_MAX, FAULTS, type Fault, unevenFollowers } from "./real-faults.ts";

const skip = await whyMissing(LAST_RELEASE);

test("histories through the etcd API are linearizable, and watches complete and in order", async (t) => {
  const watched = await checkEtcdHistory(t, async ({ addresses, cluster, strike }) => {
    const sendsClientsAway: Fault = async (_, load) => {
      const leader = await cluster.leader();
      await setFaults(leader, { isCutOff: true });
      const health = `http://${addresses[leader.label - 1]}/health`;
      await eventually("it knows", async () =>
        (await (await fetch(health)).text()).includes("NO LEADER"),
      );
      await load.progress(300);
      await setFaults(leader, {});
    };
    const faults = Object.entries({ sendsClientsAway, ...CUT_LINKS, ...FAULTS });
    for (const delayMsMax of [0, DELAY_MS_MAX]) {
      const beganMs = performance.now();
      for (const [name, fault] of faults) {
        // With delays, the writes before a snapshot take long. They are left to the long test.
        await setDelays(cluster, name.endsWith("needs a snapshot") ? 0 : delayMsMax);
        await strike(fault);
      }
      const seconds = Math.round((performance.now() - beganMs) / 1_000);
      t.diagnostic(`the faults with delays of up to ${delayMsMax} ms took ${seconds} s`);
    }
  });
  for (const { progress, streams } of watched) assert.ok(progress > 100 && streams > 4);
});

const unevenRounds =
  (rounds: number) =>
  async ({ strike }: Scene): Promise<void> => {
    for (let round = 0; round < rounds; round++) await strike(unevenFollowers);
  };

test("R52: histories are linearizable while one follower's way back is long and the other's disk is slow", async (t) => {
  await checkEtcdHistory(t, unevenRounds(3));
});

test("R52: a build whose reads ignore what is announced fails that history", async (t) => {
  const mutant = EARLY_COMMIT_MUTANTS.find(({ name }) => name === "read ignores what is announced");
  // The first stale answer ends the rounds. Only a starved machine needs more than one.
  await refuteEtcdHistory(t, unevenRounds(20), mutant ?? assert.fail("the mutant is gone"));
});

test(`histories are linearizable while some members run ${LAST_RELEASE.version}`, {
  skip,
}, async (t) => {
  const faults = [
    FAULTS["kill the leader and start it at once"],
    CUT_LINKS["cut off the leader"],
    FAULTS["a leader hangs"],
    CUT_LINKS["cut off the leader"],
  ];
  await checkMixedHistory(t, faults as Fault[]);
});
