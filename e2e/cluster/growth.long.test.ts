/** Grows and shrinks a real cluster by hand with `caucus cluster add|promote|transfer|remove`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  notReadyReasons,
  type Ran,
  readLocal,
  runCommand,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { EXIT_CODES } from "@caucus/cli-base";

test("S2-16, S3-75: one node becomes two, the other leads, and the first leaves for good", async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    const [first, second] = [cluster.node(1), await cluster.add({ label: 2, flags: [] })];
    await write(first, "before", "it was added");
    await second.start();
    const endpoint = `${first.apiAddress},${second.apiAddress}`;
    const run = async (...argv: readonly string[]): Promise<Ran> =>
      await runCommand(["cluster", ...argv, "--endpoint", endpoint]);
    const out = async (...argv: readonly string[]): Promise<string> => {
      const ran = await run(...argv);
      assert.equal(ran.code, 0, ran.err);
      return ran.out;
    };

    const added = await out("add", "2", second.rpcAddress);
    assert.equal(added, "node 2 is a learner and up to date; voters: 1; learners: 2\n");
    assert.equal((await readLocal(second, "before")).value, "it was added");
    assert.match(await out("explain"), /^Non-voters:\n {2}node 2 .*learner/m);
    const promoted = await out("promote", "2");
    assert.equal(promoted, "node 2 is a voter; voters: 1, 2; learners: none\n");
    const again = await run("promote", "2");
    assert.equal(again.code, EXIT_CODES.refused.code, again.err);

    assert.equal(await out("transfer", "2"), "leader: node 2\n");
    const removed = await out("remove", "1");
    assert.equal(removed, "node 1 is removed; voters: 2; learners: none\n");
    await eventually("node 1 says that it is out", async () => {
      assert.match((await notReadyReasons(first)).join(), /permanently removed from the cluster/);
    });
    // The client moves on to the remaining node.
    const put = await runCommand(["kv", "put", "after", "it left", "--endpoint", endpoint]);
    assert.equal(put.code, 0, put.err);
    assert.equal((await readLocal(second, "after")).value, "it left");
    const back = await run("add", "1", first.rpcAddress);
    assert.equal(back.code, EXIT_CODES.usage.code, back.err);
    assert.match(back.err, /was removed from the cluster and can't return/);
  });
});
