import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import { startCaucus } from "../testing/caucus-process.ts";
import { runCommand } from "../testing/run-command.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";

const NO_BUILD = `const { dlopen } = process;
process.dlopen = (...given) => {
  if (given[1].includes("koffi")) throw new Error("no build for this machine");
  return dlopen.apply(process, given);
};`;

test("a node with a memory limit says if its guard lacks koffi", needs("Linux"), async (t) => {
  const folder = scratchFolder(t);
  writeFileSync(join(folder, "loader.cjs"), NO_BUILD);
  const { address, argv } = await singleNode(join(folder, "data"));
  for (const NODE_OPTIONS of [`--require=${join(folder, "loader.cjs")}`, ""]) {
    await using node = startCaucus([...argv, "--memory-mb=512"], { NODE_OPTIONS });
    await node.saw(/listening on/);
    const findings = await eventually("it is ready", async () => {
      const { out } = await runCommand(["doctor", `--endpoint=${address}`]);
      assert.match(out, /ready, as leader/);
      return out;
    });
    const lacks = NODE_OPTIONS !== "";
    assert.equal(/warning +runtime .*lacks the package koffi/.test(findings), lacks, findings);
    assert.equal(/lacks the package koffi/.test(node.printed()), lacks);
    node.child.kill("SIGTERM");
    await node.ended;
  }
});
