import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import { startCaucus } from "../testing/caucus-process.ts";
import { runCommand } from "../testing/run-command.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";

/** What the loader says on a system whose C++ library is too old. */
const OLD_LIBRARY = `const { dlopen } = process;
process.dlopen = (...given) => {
  if (given[1].includes("rocksdb")) throw new Error("libstdc++.so.6: version GLIBCXX_3.4.30 not found");
  return dlopen.apply(process, given);
};`;

test(
  "a member that could not load RocksDB says why, also after a restart, until LMDB is chosen",
  needs("Linux", "rocksdb", "lmdb"),
  async (t) => {
    const folder = scratchFolder(t);
    writeFileSync(join(folder, "loader.cjs"), OLD_LIBRARY);
    const environment = { NODE_OPTIONS: `--require=${join(folder, "loader.cjs")}` };
    const { address, argv } = await singleNode(join(folder, "data"));
    const why = /uses LMDB, because RocksDB can't be loaded: .*GLIBCXX_3\.4\.30/;
    for (const flags of [[], [], ["--storage=lmdb"]]) {
      await using node = startCaucus([...argv, ...flags], environment);
      await node.saw(/"storage":"lmdb"/);
      const findings = await eventually("it is ready", async () => {
        const { out } = await runCommand(["doctor", `--endpoint=${address}`]);
        assert.match(out, /ready, as leader/);
        return out;
      });
      for (const text of [node.printed(), findings])
        assert.equal(why.test(text), flags.length === 0, text);
      node.child.kill("SIGTERM");
      await node.ended;
    }
  },
);
