/** However many connections clients open, members still reach each other and no node exits. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { CAUCUS_BIN, startProgram, withCluster, write } from "@caucus/cli/testing";
import { Crowd } from "./crowd.ts";

test("N70: a member comes back to one whose connections are all held by clients", async () => {
  const flags = ["--connections-max", "8"];
  await withCluster({ size: 2, ports: "shared", flags }, async (cluster) => {
    const [held, other] = [cluster.node(1), cluster.node(2)];
    const crowd = new Crowd(held, 24);
    await eventually("the crowd is there", () => crowd.answers >= 4);
    await other.kill("SIGTERM");
    await other.start();
    // A write needs both members.
    await eventually("a write succeeds", () => write(other, "a", "b"));
    crowd.leave();
  });
});

test("N69: a node that could not even start says how many files it needs", async () => {
  const script = 'ulimit -n 127 && exec "$0" "$@"';
  await using node = startProgram("sh", ["-c", script, process.execPath, CAUCUS_BIN, "node"]);
  assert.equal((await node.ended).code, 1);
  assert.match(node.output().err, /^caucus: .* 127 open files.* at least 128.*ulimit -n/);
});
