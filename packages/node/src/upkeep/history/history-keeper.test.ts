import assert from "node:assert/strict";
import { test } from "node:test";
import {
  applyEnvelope,
  type Command,
  decodeCommand,
  encodeEnvelope,
  PendingState,
  readCounters,
} from "@caucus/kv";
import { abortedWhen, testContext } from "../../../test/test-context.ts";
import { HistoryKeeper, type HistoryKeeperParts } from "./history-keeper.ts";

const HOUR_MS = 3_600_000;
const LEVEL = { level: 3, members: ["a"] };
const LIMITS = { revisionsMax: 10, ageMaxMs: 0, bytesMax: 0 };

/** Lets a node look at a state with 2,000 old revisions, for `looks` times. */
async function keep(role: "leader" | "follower", looks: number, putsPerPause = 0) {
  const state = new PendingState({ get: () => undefined, scan: () => [] });
  const apply = (command: Command, elapsedMs: number) =>
    applyEnvelope(state, encodeEnvelope({ command, session: undefined, elapsedMs }));
  apply({ kind: "report-state-level", ...LEVEL }, 1);
  apply({ kind: "raise-state-level", ...LEVEL }, 1);
  apply({ kind: "set-retention", ...LIMITS }, 1);
  const put = (count: number): void => {
    for (let place = 0; place < count; place++) {
      apply({ kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(1) }, 1);
    }
  };
  put(2_000);
  const log: string[] = [];
  const submit: HistoryKeeperParts["writes"]["submit"] = ({ data, forward }, done) => {
    assert.equal(forward, false);
    const { command } = decodeCommand(data);
    log.push(command.kind);
    const outcome = apply(command, HOUR_MS);
    assert.ok(outcome.kind === "applied" && outcome.result.kind === "done");
    done({ kind: "applied", result: outcome.result, index: 1, term: 1 });
  };
  const raft = { driver: { view: () => ({ role }) } } as unknown as HistoryKeeperParts["raft"];
  const keeper = new HistoryKeeper({
    ...testContext({
      signal: abortedWhen(() => looks === 0),
      sleep: async (ms) => {
        looks--;
        put(putsPerPause);
        log.push(`${ms} ms`);
      },
    }),
    raft,
    state: state as unknown as HistoryKeeperParts["state"],
    writes: { submit },
    time: { stamps: () => ({ leaderTimeMs: 0, dateMs: 0, elapsedMs: HOUR_MS }) },
  });
  await keeper.run();
  return { log, history: readCounters(state).history };
}

test("N90: the leader compacts by the policy and sweeps, step by step", async () => {
  const { history, log } = await keep("leader", 19);
  const sweeps = Array.from({ length: 16 }, () => ["sweep-history", "10 ms"]).flat();
  assert.deepEqual(log, ["compact", "10 ms", ...sweeps, "500 ms", "500 ms"]);
  assert.equal(history.revisions, LIMITS.revisionsMax);
});

test("N90: a follower leaves it to the leader", async () => {
  const { history, log } = await keep("follower", 2);
  assert.deepEqual(log, ["500 ms", "500 ms"]);
  assert.equal(history.revisions, 2_000);
});

test("N90: the sweeping keeps ahead of fast writes", async () => {
  const { history } = await keep("leader", 4, 500);
  assert.ok(history.sweptRevision > 3 * 500, `swept up to ${history.sweptRevision}`);
});
