/** The script of `gossip-and-raft` on real processes. */
import assert from "node:assert/strict";
import {
  accessSync,
  constants,
  mkdtempDisposableSync,
  mkdtempSync,
  readdirSync,
  rmSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { close, eventually, freePortRow, listen, needs } from "@caucus/base/testing";
import {
  type CaucusProcess,
  haveVoters,
  scratchFolder,
  startCaucus,
  startProgram,
} from "@caucus/cli/testing";
import { shellLines, walkThrough } from "./walk-through.ts";

const SCRIPT = fileURLToPath(
  new URL("../../examples/gossip-and-raft/test_distributed.sh", import.meta.url),
);

async function environmentOf(workDir: string): Promise<NodeJS.ProcessEnv & { RPC_PORT: string }> {
  const first = await freePortRow(9);
  return {
    RPC_PORT: String(first),
    API_PORT: String(first + 3),
    GOSSIP_PORT: String(first + 6),
    WORK_DIR: workDir,
  };
}

function startLine(line: string | undefined, directory: string): CaucusProcess {
  const [, , ...argv] = (line ?? "").trim().split(/\s+/);
  const id = argv[argv.indexOf("--id") + 1];
  return startCaucus([...argv, "--data-dir", join(directory, `node${id}`)]);
}

describe("examples/gossip-and-raft/test_distributed.sh", { concurrency: false }, () => {
  it("S0-02, S0-71, S2-01, S2-02, S2-06, S2-10, S2-11, S2-12, S2-13, S2-14, S2-15, S2-17, S2-28, S2-29: passes all its own checks", async () => {
    accessSync(SCRIPT, constants.X_OK);
    using temporary = mkdtempDisposableSync(join(tmpdir(), "caucus-test-"));
    const workDir = temporary.path;
    await using script = startProgram("bash", [SCRIPT], await environmentOf(workDir));
    const { code } = await script.ended;
    const { err, out } = script.output();
    assert.equal(code, 0, `${out}${err}`);
    assert.match(out, /^three voters after \d+ s$/m);
    assert.match(out, /All steps passed\.\n$/);
    assert.deepEqual(
      new Set(readdirSync(workDir)),
      new Set(["node1.log", "node2.log", "node3.log"]),
    );
  });

  it("S2-20, S2-21, S2-22, S2-23, S2-24, S2-27: the README's own lines make a cluster, and its curl lines work", async () => {
    const first = await freePortRow(9);
    const written = ["2100", "300", "2000"].flatMap((start) =>
      [1, 2, 3].map((id) => `${start}${id}`),
    );
    const places = Object.fromEntries(
      written.map((port, index) => [`127.0.0.1:${port}`, `127.0.0.1:${first + index}`]),
    );
    const readme = new URL("README.md", pathToFileURL(SCRIPT));
    const lines = shellLines({ readme, places }, "npx caucus node ");
    assert.equal(lines.length, 3);
    using temporary = mkdtempDisposableSync(join(tmpdir(), "caucus-test-"));
    const workDir = temporary.path;
    await using one = startLine(lines[0], workDir);
    await using two = startLine(lines[1], workDir);
    await using three = startLine(lines[2], workDir);
    await Promise.all([one, two, three].map((node) => node.saw(/listening on/)));
    const nodes = [3, 4, 5].map((place) => ({ apiAddress: `127.0.0.1:${first + place}` }));
    await haveVoters(nodes, [1, 2, 3]);
    assert.equal(await walkThrough({ readme, places }), 4);
  });

  const skip =
    process.platform === "linux" ? needs("script").skip : "needs script(1) of util-linux";
  it("on a terminal, leaves the cluster running until Enter", { skip }, async (t) => {
    const environment = await environmentOf(scratchFolder(t));
    await using script = startProgram("script", ["-qec", `'${SCRIPT}'`, "/dev/null"], environment);
    await eventually("it waits", () => script.printed().includes("Press Enter"), 120_000);
    const read = await fetch(`http://127.0.0.1:${environment["API_PORT"]}/api/read/hello`);
    assert.match(await read.text(), /world 3/);
    script.child.stdin?.write("\n");
    assert.equal((await script.ended).code, 0);
  });

  it("names the step that failed", async () => {
    const workDir = mkdtempSync(join(tmpdir(), "caucus-test-"));
    const environment = await environmentOf(workDir);
    const taken = await listen(Number(environment.RPC_PORT));
    try {
      await using script = startProgram("bash", [SCRIPT], environment);
      assert.equal((await script.ended).code, 1);
      const { err } = script.output();
      assert.match(err, /^FAILED at "start node 1, .*": node 1 has ended: .* is in use/m);
    } finally {
      await close(taken);
      rmSync(workDir, { recursive: true });
    }
  });
});
