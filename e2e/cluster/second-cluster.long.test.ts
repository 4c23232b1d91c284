/**
 * N44: a first node, started without the addresses of others, loses its disk and restarts. Then the
 * others return.
 */
import assert from "node:assert/strict";
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  clusterView,
  haveVoters,
  type NodeProcess,
  notReadyReasons,
  readConsistent,
  startCaucus,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { QUICK } from "./five-expected.ts";

const OPTIONS = {
  ports: "shared",
  flags: [...QUICK, "--replace-after-ms", "1000"],
  formedBy: ([first = ""]: readonly string[], position: number) =>
    position === 0 ? ["--bootstrap"] : ["--seed", first],
} as const;

/**
 * When a node stops serving its cluster, it saves the writes in a `.jsonl` file. Returns all saved
 * lines.
 */
async function keptLines({ dataDirectory }: NodeProcess): Promise<readonly string[]> {
  const names = (await readdir(dataDirectory)).filter((name) => name.endsWith(".jsonl"));
  const texts = await Promise.all(names.map((name) => readFile(join(dataDirectory, name), "utf8")));
  return texts.flatMap((text) => text.trimEnd().split("\n"));
}

test("N44: it stops serving the cluster that it has made meanwhile, keeps its writes, and comes back", async () => {
  await withCluster(OPTIONS, async (cluster) => {
    const [first, ...others] = cluster.nodes as [NodeProcess, ...NodeProcess[]];
    await haveVoters(cluster.nodes, [1, 2, 3]);
    await write(first, "a", "1");
    const endpoints = cluster.nodes.map(({ apiAddress }) => `http://${apiAddress}`);
    const client = createClient({ endpoints });
    assert.equal((await client.get("a"))?.value, "1");
    await first.kill();
    await rm(first.dataDirectory, { recursive: true });
    for (const other of others) other.signal("SIGSTOP");
    await first.start();
    await eventually("it has made a cluster", () => write(first, "b", "2"));
    for (const other of others) other.signal("SIGCONT");

    await eventually("it says what to do", async () => {
      const reasons = (await notReadyReasons(first)).join();
      assert.match(
        reasons,
        /no longer serves reads or writes.* are saved in .*jsonl, .*"caucus rejoin /,
      );
    });
    assert.equal((await ask(first, "/api/read/a")).status, 503);
    assert.deepEqual(await keptLines(first), ['{"key":"b","value":"2","encoding":"utf-8"}']);
    assert.equal((await client.get("a"))?.value, "1", "from those whom it knew before");

    await first.kill("SIGTERM");
    const directory = ["--data-dir", first.dataDirectory];
    await using rejoined = startCaucus(["rejoin", "--discard-data", ...directory]);
    assert.equal((await rejoined.ended).code, 0);
    await first.start();
    await eventually("it is in the old cluster", async () => {
      assert.equal((await readConsistent(first, "a")).value, "1");
    });
    const { members } = await clusterView(first);
    assert.ok(members.some(({ id, is_self: isSelf }) => id === 1 && isSelf));
    assert.equal((await keptLines(first)).length, 1);
  });
});
