import assert from "node:assert/strict";
import { cp, rename, rm } from "node:fs/promises";
import { test } from "node:test";
import { ask, type NodeProcess, readConsistent, withCluster, write } from "@caucus/cli/testing";
import { EXIT_CODES } from "@caucus/cli-base";

test("N23: a backup of a data directory that is put back is refused, also after a change of leader", async () => {
  await withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const [restored, other] = cluster.nodes.filter((node) => node !== leader) as [
      NodeProcess,
      NodeProcess,
    ];
    const { dataDirectory } = restored;
    await restored.kill("SIGTERM");
    await cp(dataDirectory, `${dataDirectory}-backup`, { recursive: true });
    await restored.start();
    await cluster.ready();
    await write(leader, "a", "1");
    await restored.kill();
    await ask(leader, "/api/transfer-leadership", { json: { node_id: other.label } });

    await rm(dataDirectory, { recursive: true });
    await rename(`${dataDirectory}-backup`, dataDirectory);
    restored.launch();
    assert.deepEqual(await restored.ended(), { code: EXIT_CODES.refused.code, signal: null });
    const [line] = restored.output.match(/^caucus: .*$/m) ?? assert.fail(restored.output);
    assert.match(line, /^caucus: the data directory is an old copy: /);
    assert.ok(line.includes(`caucus rejoin --discard-data --data-dir ${dataDirectory}`), line);
    assert.equal((await readConsistent(other, "a")).value, "1");
  });
});
