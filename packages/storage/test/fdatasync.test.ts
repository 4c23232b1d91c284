import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import type { EngineName } from "@caucus/storage";
import { copyBuild } from "./build-copy.ts";
import { startProgram, temporaryDirectory, WRITER_PROGRAM } from "./child-process.ts";
import { ENGINES } from "./harness.ts";

const BATCHES = 40;

/** Returns the reason why system calls can't be counted here, or false if they can. */
function whyNoTrace(engine: EngineName): string | false {
  return (
    needs("Linux", "strace", engine).skip ||
    (spawnSync("strace", ["-o", "/dev/null", "true"]).status !== 0 &&
      "strace is not permitted here")
  );
}

/** The calls that make a batch durable, in order, and how a build can be made to leave them out. */
const FLUSHES = {
  rocksdb: {
    calls: [/f(data)?sync\(\d+<[^>]*\/db\/\d+\.log>/],
    patch: ["rocksdb/rocks-batch-writer.ts", "{ sync }", "{ sync: false }"],
  },
  lmdb: {
    // First the pages, then the meta page that refers to them.
    calls: [/f(data)?sync\(\d+<[^>]*\/db\/data\.mdb>/, /pwrite64\(O_DSYNC<[^>]*\/db\/data\.mdb>/],
    patch: ["lmdb/environment.ts", "overlappingSync: false", "noSync: true"],
  },
} as const;

/** The engines are loaded first, so that they are those of this machine. */
const MACOS = `
  const load = require("node:module").createRequire(${JSON.stringify(WRITER_PROGRAM)});
  for (const name of ["@nxtedition/rocksdb/binding.js", "lmdb"]) try { load(name) } catch {}
  if (require("node:worker_threads").isMainThread)
    Object.defineProperty(process, "platform", { value: "darwin" });`;

for (const engine of ENGINES) {
  const skip = whyNoTrace(engine);
  // SIGKILL does not affect the page cache, so kill.test.ts would pass even without any fsync.
  test(`S3, S5, S12: ${engine} fsyncs each batch before it is acknowledged, and not on the main thread`, {
    skip,
  }, async () => {
    const directory = await temporaryDirectory();
    try {
      await assertSynced(engine, WRITER_PROGRAM, directory.path);
    } finally {
      await directory.remove();
    }
  });

  test(`S3: on an imitation of macOS, ${engine} has the drive's cache emptied after each batch`, {
    skip,
  }, async (t) => {
    const directory = await temporaryDirectory();
    t.after(directory.remove);
    const preload = join(directory.path, "macos.cjs");
    await writeFile(preload, MACOS);
    await assertSynced(engine, WRITER_PROGRAM, directory.path, preload);
  });

  test(`a build of ${engine} with sync off fails that test`, { skip }, async () => {
    const directory = await temporaryDirectory();
    try {
      const program = await buildWithoutSync(engine, join(directory.path, "build"));
      const data = join(directory.path, "data");
      await mkdir(data);
      await assert.rejects(assertSynced(engine, program, data), /acknowledged before its flush/);
    } finally {
      await directory.remove();
    }
  });
}

/**
 * Checks that every batch is fsynced. Each batch waits for the previous one, so they are never
 * written as a group.
 */
async function assertSynced(
  engine: EngineName,
  program: string,
  directory: string,
  macos?: string,
): Promise<void> {
  const trace = join(directory, "trace");
  const strace = [
    "-f",
    "-y",
    "-e",
    "trace=fdatasync,fsync,openat,write,pwrite64",
    "--seccomp-bpf",
    "-o",
    trace,
  ];
  const node = [
    process.execPath,
    ...(macos ? ["-r", macos] : []),
    program,
    join(directory, "data"),
    engine,
    String(BATCHES),
  ];
  const running = startProgram("strace", [...strace, ...node]);
  try {
    assert.equal(await running.ended, 0);
  } finally {
    running.kill("SIGKILL");
  }
  const acked = running.lines.filter((line) => line.kind === "acked");
  assert.equal(acked.length, BATCHES);
  const calls = completedCalls(await readFile(trace, "utf8"));
  // On macOS, only a sync by Node.js reaches beyond the drive's cache.
  const flush = [...FLUSHES[engine].calls, ...(macos ? [SYNC_OF_FENCE] : [])];
  let [done, seen] = [0, 0];
  for (const call of calls) {
    if (flush[done]?.test(call)) done += 1;
    if (!call.includes(" write(1<")) continue;
    if (call.includes("acked")) {
      seen += 1;
      assert.equal(done, flush.length, `batch ${seen} was acknowledged before its flush`);
    }
    done = 0;
  }
  assert.equal(seen, BATCHES);
  const terms = new Set(acked.map(({ term }) => term)).size;
  const fenced = calls.filter((call) => SYNC_OF_FENCE.test(call)).length;
  assert.ok(fenced >= terms, `S5: ${terms} new terms after ${fenced} fsyncs of the fence`);
  const opened = running.lines.find((line) => line.kind === "opened");
  const blocking = calls.filter(
    (call) => call.startsWith(`${opened?.pid} `) && call.includes("sync("),
  );
  assert.deepEqual(blocking, [], "S12: the main thread never waits for the disk");
}

/**
 * Returns the calls in the order in which they returned. In writes, `O_DSYNC` stands for the
 * descriptor that was opened with that flag.
 */
function completedCalls(trace: string): readonly string[] {
  const begun = new Map<string | undefined, string>();
  const calls: string[] = [];
  for (const line of trace.split("\n")) {
    const [thread] = line.split(" ");
    if (line.endsWith("<unfinished ...>")) begun.set(thread, line);
    else calls.push(line.includes(" resumed>") ? `${begun.get(thread)}${line}` : line);
  }
  const descriptor = /db\/data\.mdb", .*O_DSYNC.* = (\d+)</.exec(calls.join("\n"))?.[1];
  return calls.map((call) => call.replace(`pwrite64(${descriptor}<`, "pwrite64(O_DSYNC<"));
}

const SYNC_OF_FENCE = /f(data)?sync\(\d+<[^>]*\/fence>/;

/** Copies this build and removes the fsync from the only place that requests it. */
async function buildWithoutSync(engine: EngineName, target: string): Promise<string> {
  const build = await copyBuild(target, [engine]);
  const [file, right, wrong] = FLUSHES[engine].patch;
  const source = await readFile(join(build.sources, file), "utf8");
  const parts = source.split(right);
  assert.equal(parts.length, 2, "the patch must match exactly once");
  await writeFile(join(build.sources, file), parts.join(wrong));
  return build.writerProgram;
}
