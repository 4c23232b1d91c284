/** The command as process 1 of a pid namespace, where the system drops signals without a handler. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import { CAUCUS_BIN, type CaucusProcess, startProgram } from "../testing/caucus-process.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";

const UNSHARE = ["--map-root-user", "--pid", "--kill-child", "--mount-proc"];
const OPTIONS = {
  skip:
    needs("Linux", "/proc", "unshare").skip ||
    (spawnSync("unshare", [...UNSHARE, "true"]).status !== 0 && "unshare is not permitted here"),
};

function startFirst(...argv: readonly string[]): CaucusProcess {
  return startProgram("unshare", [...UNSHARE, process.execPath, ...argv]);
}

async function codeAfter(
  signal: NodeJS.Signals,
  outer: CaucusProcess,
  afterwards = (): void => {},
): Promise<number | null> {
  process.kill(
    Number.parseInt(readFileSync(`/proc/${outer.pid}/task/${outer.pid}/children`, "utf8"), 10),
    signal,
  );
  afterwards();
  return (await eventually("the end", () => outer.end ?? false)).code;
}

/** A module that holds the process up, at once or when it first reads `file`, until its input ends. */
function holdingUp(folder: string, file?: string): string {
  const hold = `fs.writeSync(1, "held"); try { read(0); } catch {}`;
  const later = `fs.readFileSync = (path, ...rest) => {
    if (String(path).endsWith("${file}")) { fs.readFileSync = read; ${hold} }
    return read(path, ...rest);
  };`;
  const path = join(folder, "hold.cjs");
  writeFileSync(
    path,
    `const fs = require("node:fs"), read = fs.readFileSync; ${file ? later : hold}`,
  );
  return path;
}

test(
  "a signal ends a node that is still being loaded, or whose first line has not yet run",
  OPTIONS,
  async (t) => {
    const folder = scratchFolder(t);
    const { argv } = await singleNode(join(folder, "data"));
    for (const [signal, file, codes] of [
      ["SIGTERM", undefined, [143]],
      ["SIGINT", undefined, [130]],
      ["SIGTERM", "package.json", [0, 143]],
    ] as const) {
      await using node = startFirst("-r", holdingUp(folder, file), CAUCUS_BIN, ...argv);
      await node.saw(/held/);
      const code = await codeAfter(signal, node, () => node.child.stdin?.end());
      assert.ok(
        codes.some((one) => one === code),
        `${code} ${node.printed()}`,
      );
    }
  },
);

test(
  "a running node still stops cleanly, and a command without a handler ends",
  OPTIONS,
  async (t) => {
    const folder = scratchFolder(t);
    const { address, argv } = await singleNode(join(folder, "data"));
    await using node = startFirst(CAUCUS_BIN, ...argv);
    await node.saw(/listening on/);
    const put = [CAUCUS_BIN, "kv", "put", "key", `--endpoint=${address}`];
    const tell = join(folder, "tell.cjs");
    writeFileSync(tell, `process.stdin.on("newListener", () => console.log("reading"));`);
    await using waiting = startFirst("-r", tell, ...put);
    await waiting.saw(/reading/);
    assert.equal(await codeAfter("SIGTERM", waiting), 143);
    assert.equal(await codeAfter("SIGTERM", node), 0);
    assert.match(node.printed(), /"stopped"/);
  },
);
