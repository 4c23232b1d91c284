import assert from "node:assert/strict";
import { test } from "node:test";
import { type IdentityStore, openMemoryStorage } from "@caucus/storage";
import { testContext } from "../../../test/test-context.ts";
import type { RaftMember } from "../../replica/raft-member.ts";
import { ClusterShutdown } from "./cluster-shutdown.ts";

test("N44: a node that stops before its log is applied leaves the file to its next start", async () => {
  const { logStore, stateStore } = openMemoryStorage({ label: 1 });
  let nowMs = 0;
  let applied = 5;
  let isEnding = true;
  const kept: string[] = [];
  const identity = { current: { cluster: "a" }, changePromise: async () => {} };
  const shutdown = new ClusterShutdown({
    ...testContext({ clock: { monotonicMs: () => (nowMs += 100), wallMs: () => 0 } }),
    identity: identity as unknown as IdentityStore,
    storage: {
      logStore,
      keepFile: async (name) => {
        kept.push(name);
        return name;
      },
    },
    state: stateStore,
    dataDirectory: "data",
    isEnding: () => isEnding,
  });
  const raft = {
    status: () => ({ appliedIndex: applied, lastIndex: 9 }),
    driver: { stop: () => {}, view: () => ({ durableIndex: 0 }) },
  };
  shutdown.begin({ to: "b", addresses: [] });
  await shutdown.finish(raft as unknown as RaftMember);
  assert.deepEqual([kept, nowMs < 1_000], [[], true]);
  applied = 9;
  isEnding = false;
  await shutdown.finish(raft as unknown as RaftMember);
  assert.deepEqual(kept, ["writes-of-cluster-a.jsonl"]);
});
