import assert from "node:assert/strict";
import { test } from "node:test";
import { CHITCHAT_DEFAULTS } from "./chitchat-config.ts";
import { ClusterState } from "./cluster-state.ts";
import { OwnKeys } from "./own-keys.ts";

const id = {
  nodeId: "n",
  generationId: 1n,
  gossipAdvertiseAddress: { host: "127.0.0.1", port: 1 },
};

test("G19: what changes nothing takes no version, and does not begin a grace period anew", () => {
  const cluster = new ClusterState(id, CHITCHAT_DEFAULTS);
  const keys = new OwnKeys(cluster, CHITCHAT_DEFAULTS, 65_507, () => {});
  const changes: readonly (readonly [string, boolean, () => unknown])[] = [
    ["set", true, () => keys.set("a", "1", 1)],
    ["set to the same value", false, () => keys.set("a", "1", 2)],
    ["marked", true, () => keys.deleteAfterTtl("a", 3)],
    ["marked again", false, () => keys.deleteAfterTtl("a", 4)],
    ["set with the time to live that it has", false, () => keys.setWithTtl("a", "1", 5)],
    ["kept after all", true, () => keys.set("a", "1", 6)],
    ["deleted", true, () => assert.equal(keys.delete("a", 7), true)],
    ["deleted again", false, () => assert.equal(keys.delete("a", 8), false)],
    ["marked though deleted", false, () => assert.equal(keys.deleteAfterTtl("a", 9), false)],
    ["deleted though never set", false, () => assert.equal(keys.delete("b", 10), false)],
    ["marked though never set", false, () => assert.equal(keys.deleteAfterTtl("b", 11), false)],
  ];
  for (const [what, isChange, change] of changes) {
    const before = [cluster.self.maxVersion, cluster.self.entry("a")?.sinceMs];
    change();
    const after = [cluster.self.maxVersion, cluster.self.entry("a")?.sinceMs];
    assert.equal(after[0] !== before[0], isChange, what);
    if (!isChange) assert.deepEqual(after, before, what);
  }
});
