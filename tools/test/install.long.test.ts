/** Installs the last commit as users do, far from this checkout. Needs the npm registry. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { eventually, freePortRow, freePorts } from "@caucus/base/testing";
import { bundlesIn, bundleTrace } from "@caucus/base/testing/internal";

const ROOT = resolve(import.meta.dirname, "../../..");
const URL = `git+${pathToFileURL(ROOT)}`;
/** Without what `npm run` adds, which leads to this checkout. */
const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^npm_(?!config_)|^npm_config_(\w*prefix|loglevel)$/.test(name),
    ),
  ),
  PATH: process.env["PATH"]?.replace(/[^:]*node_modules[^:]*:/g, ""),
};

test("from a git URL into a project: the command, the demo and the client work", async (t) => {
  const project = projectOf(t);
  await run(project, "npm", "install", URL);
  await assertWorks(t, project, join(project, "node_modules/.bin/caucus"), true);
});

test("from a git URL, globally", async (t) => {
  const project = projectOf(t);
  await run(project, "npm", "install", "--global", "--prefix", join(project, "global"), URL);
  await assertWorks(t, project, join(project, "global/bin/caucus"), false);
});

test("from the archive that npm pack makes of a fresh clone", async (t) => {
  const [project, clone] = [projectOf(t), join(projectOf(t), "clone")];
  await run(project, "git", "clone", ROOT, clone);
  const archive = await run(clone, "npm", "pack", "--silent", "--pack-destination", project);
  rmSync(clone, { recursive: true });
  await run(project, "npm", "install", "--ignore-scripts", `./${archive.trim()}`);
  await assertWorks(t, project, join(project, "node_modules/.bin/caucus"), true);
});

async function assertWorks(t: TestContext, folder: string, caucus: string, hasClient: boolean) {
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
    if (hasClient) await assertClientWorks(folder, address);
    await stop();
  }
  const port = await freePortRow(6);
  const traced = await run(folder, process.execPath, ...bundleTrace(caucus, "traced", port));
  assert.deepEqual(bundlesIn(traced), ["node", "writer"]);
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

async function assertClientWorks(folder: string, address: string) {
  const program = `import { createClient } from "caucus/client";
const value: string | undefined = (await createClient({ endpoints: ["http://${address}"] }).get("hello"))?.value;
console.log(value);`;
  writeFileSync(join(folder, "program.ts"), program);
  const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types")];
  const strict = ["--strict", "--module", "nodenext", "--target", "es2023", ...types];
  await run(folder, join(ROOT, "node_modules/.bin/tsc"), ...strict, "program.ts");
  assert.equal(await run(folder, process.execPath, "program.js"), "world\n");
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
