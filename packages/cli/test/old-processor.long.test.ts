/**
 * The commands on processors that QEMU emulates. In its user mode, /proc/cpuinfo is that of the host,
 * and children are not emulated. The test supplies both, as a virtual machine would.
 */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import {
  CAUCUS_BIN,
  type CaucusProcess,
  startCaucus,
  startProgram,
} from "../testing/caucus-process.ts";
import { runCommand } from "../testing/run-command.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";

const OPTIONS = {
  skip: process.arch === "x64" ? needs("qemu-x86_64").skip : "needs x64",
};

const WESTMERE = "ssse3 sse4_1 sse4_2 popcnt pclmulqdq";
const ENOUGH = `${WESTMERE} avx avx2 fma bmi1 bmi2 abm movbe`;
/** Has these extensions and no others. */
const JUST_ENOUGH = "Westmere,-aes,+xsave,+avx,+avx2,+fma,+bmi1,+bmi2,+abm,+movbe";

type Start = (...argv: readonly string[]) => CaucusProcess;

function machine(folder: string, model: string, flags: string): Start {
  const node = join(folder, "node");
  mkdirSync(join(folder, "root/proc"), { recursive: true });
  writeFileSync(join(folder, "root/proc/cpuinfo"), `flags\t\t: fpu ${flags}\n`);
  writeFileSync(join(folder, "children.cjs"), `process.execPath = ${JSON.stringify(node)};`);
  const qemu = `qemu-x86_64 -cpu ${model} -L '${folder}/root' '${process.execPath}'`;
  writeFileSync(node, `#!/bin/sh\nulimit -c 0\nexec ${qemu} "$@"\n`, { mode: 0o755 });
  return (...argv) => startProgram(node, ["-r", join(folder, "children.cjs"), CAUCUS_BIN, ...argv]);
}

/** Writes a key, and returns the engine. */
async function serve(start: Start, data: string, backup?: string): Promise<string | undefined> {
  const { address, argv } = await singleNode(data);
  await using node = start(...argv);
  await eventually(
    "it listens or ends",
    () => node.end ?? node.printed().includes("listening on"),
    120_000,
  );
  const [, engine] = await node.saw(/"storage":"(\w+)"/);
  for (const words of [["kv", "put", "a", "b"], ...(backup ? [["backup", backup]] : [])]) {
    const { code, err } = await runCommand([
      ...words,
      `--endpoint=${address}`,
      "--timeout-ms=60000",
    ]);
    assert.equal(code, 0, err);
  }
  node.child.kill("SIGTERM");
  assert.equal((await node.ended).code, 0);
  return engine;
}

test(
  "without AVX2, auto takes LMDB, and every command that needs RocksDB says why it can't",
  OPTIONS,
  async (t) => {
    const folder = scratchFolder(t);
    const [old, backup] = [join(folder, "old"), join(folder, "backup")];
    assert.equal(await serve((...argv) => startCaucus(argv), old, backup), "rocksdb");
    const start = machine(folder, "Westmere", WESTMERE);
    assert.equal(await serve(start, join(folder, "new")), "lmdb");
    for (const [code, ...argv] of [
      [0, "restore", backup, `--data-dir=${folder}/restored`],
      [5, "restore", backup, `--data-dir=${folder}/chosen`, "--storage=rocksdb"],
      [5, ...(await singleNode(join(folder, "chosen"))).argv, "--storage=rocksdb"],
      [5, ...(await singleNode(old)).argv],
      [5, "recover", `--data-dir=${old}`],
      [5, "rejoin", "--discard-data", `--data-dir=${old}`],
      [15, "doctor", `--data-dir=${old}`],
    ] as const) {
      await using command = start(...argv);
      assert.equal((await command.ended).code, code, command.printed());
      if (code !== 0) assert.match(command.printed(), /report avx, avx2.*SIGILL.*CPU\s+model/s);
    }
  },
);

test("processors with AVX, but without AVX2 and BMI2, are found out too", OPTIONS, async (t) => {
  const folder = scratchFolder(t);
  for (const [model, more] of [
    ["IvyBridge", "avx"],
    ["Opteron_G5,+bmi1", "avx fma bmi1 abm"],
  ] as const) {
    const { argv } = await singleNode(join(folder, "data"));
    await using node = machine(folder, model, `${WESTMERE} ${more}`)(...argv, "--storage=rocksdb");
    await eventually("the end", () => node.end ?? false, 120_000);
    assert.match(node.printed(), /does not report avx2.*SIGILL/);
  }
});

test(
  "the flags that are asked for suffice, and a directory opens if they are only hidden",
  OPTIONS,
  async (t) => {
    const folder = scratchFolder(t);
    for (const flags of [ENOUGH, WESTMERE])
      assert.equal(
        await serve(machine(folder, JUST_ENOUGH, flags), join(folder, "data")),
        "rocksdb",
      );
  },
);
