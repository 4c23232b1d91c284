/** Installs the last commit as users do, far from this checkout. Needs the npm registry. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { bundlesIn, bundleTrace, eventually, freePortRow, freePorts } from "@caucus/base/testing";
import { assertExamplesWork, exampleOf, node, ROOT } from "./documented-imports.ts";

const URL = `git+${pathToFileURL(ROOT)}`;
const FOR_TESTS = [
  "etcd3@1",
  "consul@2",
  "@types/node@26",
  "vitest@3",
  "jest@30",
  "typescript@5.9",
];
/** Without what `npm run` adds, which leads to this checkout. */
const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^npm_(?!config_)|^npm_config_(\w*prefix|loglevel)$/.test(name),
    ),
  ),
  PATH: process.env["PATH"]?.replace(/[^:]*node_modules[^:]*:/g, ""),
};

test("from a git URL into a project: the command, the demo and the imports work", async (t) => {
  const project = projectOf(t);
  await run(project, "npm", "install", "--allow-git=all", URL, ...FOR_TESTS);
  await assertWorks(t, project, join(project, "node_modules/.bin/caucus"));
  await assertImportsWork(project);
});

test("from a git URL, globally", async (t) => {
  const project = projectOf(t);
  await run(
    project,
    "npm",
    "install",
    "--allow-git=all",
    "--global",
    "--prefix",
    join(project, "global"),
    URL,
  );
  await assertWorks(t, project, join(project, "global/bin/caucus"));
});

test("from the archive that npm pack makes of a fresh clone", async (t) => {
  const [project, clone] = [projectOf(t), join(projectOf(t), "clone")];
  await run(project, "git", "clone", ROOT, clone);
  const archive = await run(clone, "npm", "pack", "--silent", "--pack-destination", project);
  rmSync(clone, { recursive: true });
  await run(project, "npm", "install", "--ignore-scripts", `./${archive.trim()}`, ...FOR_TESTS);
  await assertWorks(t, project, join(project, "node_modules/.bin/caucus"));
  await assertImportsWork(project);
});

test("the README's commands work with npm 12 and pnpm 12", async (t) => {
  const [tools, clone] = [projectOf(t), join(projectOf(t), "clone")];
  await run(tools, "npm", "install", "npm@12", "pnpm@12");
  const shell = (cwd: string, line: string) =>
    run(
      cwd,
      "sh",
      "-c",
      `export PATH=${tools}/node_modules/.bin:$PATH npm_config_prefix=$PWD/global; ${line}`,
    );
  assert.match(await shell(tools, "npm --version"), /^12\./);
  const section = readFileSync(join(ROOT, "README.md"), "utf8").split("## Install")[1] ?? "";
  const [pack = "", ...installs] =
    section.match(/(?<=^|\| `)p?npm (pack|install|add) [^`\n]*/gm) ?? [];
  const fromGit = /`(npm install [^`]*)git\+URL`/.exec(section)?.[1] + URL;
  assert.equal(installs.length, 3);
  await run(tools, "git", "clone", ROOT, clone);
  const archive = (await shell(clone, pack)).trim();
  for (const line of [...installs, fromGit]) {
    const project = projectOf(t);
    copyFileSync(join(clone, archive), join(project, archive));
    await shell(project, line);
    const bin = line.includes("--global") ? "global/bin" : "node_modules/.bin";
    await assertClusterRuns(t, project, join(project, bin, "caucus"));
  }
});

async function assertWorks(t: TestContext, folder: string, caucus: string) {
  for (const storage of ["rocksdb", "lmdb"]) {
    const [address = "", etcd = ""] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const flags = ["--id", "1", "--bootstrap", "--storage", storage, "--data-dir", storage];
    const stop = start(t, folder, caucus, [
      "node",
      "--listen",
      address,
      "--etcd-addr",
      etcd,
      ...flags,
    ]);
    await assertTakesWrite(folder, caucus, address);
    for (const path of ["/docs/static/swagger-ui-bundle.js", "/ui/app.js"])
      assert.equal((await fetch(`http://${address}${path}`)).status, 200, path);
    const source = ["--from-etcd", etcd, "--data-dir", `${storage}-copy`, "--storage", storage];
    assert.match(await run(folder, caucus, "import", ...source), /^keys +1$/m);
    await stop();
  }
  const [port = 0] = await freePorts(1);
  const traced = await run(folder, process.execPath, ...bundleTrace(caucus, "traced", port));
  assert.deepEqual(bundlesIn(traced), ["node", "writer"]);
  if (process.platform === "linux") await assertGuardFindsLibc(folder, caucus);
  await assertClusterRuns(t, folder, caucus);
}

/** A node that could not load koffi would run all the same, and only need more memory. */
async function assertGuardFindsLibc(folder: string, caucus: string) {
  const exitOnceLoaded = `setInterval(() => {
    if (process.getBuiltinModule("fs").readFileSync("/proc/self/maps").includes("koffi")) process.exit(0);
  }, 50).unref(); setTimeout(() => process.exit(1), 60_000).unref();`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(exitOnceLoaded)}`;
  const [port] = await freePorts(1);
  const flags = ["--id", "1", "--bootstrap", "--storage", "memory", "--memory-mb", "512"];
  await run(
    folder,
    process.execPath,
    preload,
    caucus,
    "node",
    `--listen=127.0.0.1:${port}`,
    ...flags,
  );
}

async function assertClusterRuns(t: TestContext, folder: string, caucus: string) {
  const port = await freePortRow(6);
  const ports = [`--port-base=${port}`, `--etcd-port-base=${port + 3}`];
  const stop = start(t, folder, caucus, ["demo", ...ports]);
  await assertTakesWrite(folder, caucus, `127.0.0.1:${port}`);
  await stop();
}

async function assertTakesWrite(folder: string, caucus: string, address: string) {
  await eventually("the node is ready", async () => (await fetch(`http://${address}/readyz`)).ok);
  await run(folder, caucus, "kv", "put", "hello", "world", "--endpoint", address);
  assert.match(await run(folder, caucus, "kv", "get", "hello", "--endpoint", address), /^world/);
}

async function assertImportsWork(project: string) {
  await assertExamplesWork(project, 100_000);
  const withFakeTimers = (runner: string) => `test("under fake timers", async () => {
    ${runner}.useFakeTimers();
    const cluster = await startCluster();
    try {
      for (const value of ["a", "b"]) await cluster.client.write("k", value);
      await cluster.nodes[0].kill();
      const [found] = await Promise.all([cluster.client.bytes().get("k", { timeoutMs: 60000 }), cluster.nodes[0].restart()]);
      expect([...found.value]).toEqual([98]);
      await cluster.client.bytes().write("k", Buffer.from("c"));
      await expect(cluster.client.write("", "")).rejects.toBeInstanceOf(CaucusError);
    } finally {
      await cluster.stop();
    }
  }, 120000);`;
  const example = exampleOf("docs/guides/typescript.md").replace(
    'test } from "node:test"',
    'expect, test, vi } from "vitest"',
  );
  const files = {
    "vitest.spec.ts": `import { CaucusError } from "caucus/client";\n${example}${withFakeTimers("vi")}`,
    "jest.spec.cjs": `const { startCluster } = require("caucus"), { CaucusError } = require("caucus/client");\n${withFakeTimers("jest")}`,
    "old.ts":
      'export { startCluster } from "caucus"; export { createClient } from "caucus/client";',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text);
  assert.match(
    await node(project, "node_modules/.bin/vitest", "run", "vitest.spec"),
    /Tests +2 passed/,
  );
  assert.match(await node(project, "node_modules/.bin/jest", "jest.spec"), /Tests: +1 passed/);
  const old = [
    "--strict",
    "--noEmit",
    "--skipLibCheck",
    "--module",
    "commonjs",
    "--target",
    "es2022",
  ];
  await node(project, "node_modules/.bin/tsc", ...old, "old.ts");
}

function projectOf(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "caucus-install-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "global"));
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  return folder;
}

function start(t: TestContext, cwd: string, file: string, args: readonly string[]) {
  const child = spawn(file, args, { cwd, env, stdio: ["ignore", "ignore", "inherit"] });
  const ended = once(child, "close");
  const stop = async () => {
    child.kill();
    await ended;
  };
  t.after(stop);
  return stop;
}

async function run(cwd: string, file: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(file, args, { cwd, env, timeout: 600_000 })).stdout;
}
