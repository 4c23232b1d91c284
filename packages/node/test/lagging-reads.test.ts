import assert from "node:assert/strict";
import { test } from "node:test";
import { failureOf, followersOf, formCluster, leaderOf, put, withNodes } from "./test-cluster.ts";

const KEY = new TextEncoder().encode("k");
const ALL = { from: new Uint8Array(0), to: undefined };

test("N93: a local read waits for an acknowledged revision, or says that its node is behind", async () => {
  await withNodes(3, async (nodes) => {
    await formCluster(nodes);
    const leader = await leaderOf(nodes);
    const [follower, other] = await followersOf(nodes);
    assert.ok(follower !== undefined && other !== undefined);
    const { service } = follower;
    const at = (revision: number) => ({ consistency: "local", revision }) as const;
    let lags = 0;
    for (let count = 0; count < 10; count++) {
      await put(leader, "k", String(count));
      const { revision } = leader.service.status();
      if (service.status().revision < revision) lags++;
      const [{ record }, { entries }] = await Promise.all([
        service.get(KEY, at(revision)),
        service.list(ALL, 10, at(revision)),
      ]);
      assert.deepEqual([record?.modRevision, entries[0]?.record.modRevision], [revision, revision]);
    }
    assert.ok(lags > 0, "a follower learns of a commit after the leader");
    const next = leader.service.status().revision + 1;
    assert.equal((await failureOf(service.get(KEY, at(next)))).error.code, "future_revision");

    await Promise.all([other.stop(), leader.stop()]);
    const { error } = await failureOf(service.get(KEY, { ...at(next), timeoutMs: 100 }));
    assert.equal(error.code, "unavailable");
    assert.match(error.message, new RegExp(`^this node is behind: it has revision ${next - 1},`));
    assert.equal((await service.get(KEY, at(next - 1))).record?.version, 10);
  });
});
