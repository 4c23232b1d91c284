/**
 * Installs the client's packages in an outside project, as npm would publish them: strict TypeScript finds
 * their types, and the example in each README runs.
 */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { eventually, freePorts } from "@caucus/base/testing";
import { PUBLISHED as folders, stagePublished } from "../src/release/stage-package.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const REPOSITORY = "https://git.example/caucus";

const project = mkdtempSync(join(tmpdir(), "caucus-stranger-"));
const modules = join(project, "node_modules");

/** Where packages/x is installed as `@caucus/x`. */
const installed = (folder: string): string => join(modules, "@caucus", folder.slice(9));

before(() => {
  for (const folder of folders) stagePublished(folder, installed(folder), REPOSITORY);
  // Link the dependencies that npm would fetch, because they are already installed here.
  for (const name of readdirSync(join(ROOT, "node_modules"))) {
    if (name !== "@caucus") symlinkSync(join(ROOT, "node_modules", name), join(modules, name));
  }
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
});
after(() => rmSync(project, { recursive: true, force: true }));

for (const folder of folders) {
  test(`${folder} has its licence, no tests or sources, and links that lead somewhere`, () => {
    const target = installed(folder);
    const files = readdirSync(target, { recursive: true, encoding: "utf8" });
    for (const name of ["LICENSE", "NOTICE", "README.md"]) assert.ok(files.includes(name), name);
    assert.deepEqual(
      files.filter((file) => /\.test\.|(?<!\.d)\.ts$/.test(file)),
      [],
    );
    const readme = readFileSync(join(target, "README.md"), "utf8");
    for (const [, link = ""] of readme.matchAll(/\]\(([^)#\s]+)/g)) {
      const path = /^https:\/\/git\.example\/caucus\/blob\/v[^/]+\/(.*)$/.exec(link)?.[1];
      assert.ok(path !== undefined && existsSync(join(ROOT, path)), link);
    }
  });
}

test("strict TypeScript takes every entry point, its declarations, and the example of packages/api", async () => {
  const entries = folders.flatMap((folder) => {
    const text = readFileSync(join(installed(folder), "package.json"), "utf8");
    const { name, exports } = JSON.parse(text) as { name: string; exports: object };
    return Object.keys(exports).map((path) => `${name}${path.slice(1)}`);
  });
  const lines = entries.map((entry, place) => `export * as entry${place} from "${entry}";`);
  writeFileSync(join(project, "index.ts"), lines.join("\n"));
  writeFileSync(join(project, "api.ts"), exampleOf("packages/api"));
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
  const strict = ["--strict", "--module", "nodenext", "--target", "es2023", "--types", "node"];
  const args = [tsc, "--noEmit", ...strict, "index.ts", "api.ts"];
  const { stdout } = await run(args).catch((failure: { stdout: string }) => failure);
  assert.equal(stdout, "");
});

test("the example in the README of packages/base runs", async () => {
  await run(["--eval", exampleOf("packages/base")]);
});

test("the example in the README of packages/client runs against a node", async () => {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const caucus = join(ROOT, "bin/caucus.js");
  const options = ["--id", "1", "--listen", address, "--bootstrap", "--storage", "memory"];
  const node = spawn(process.execPath, [caucus, "node", ...options, "--gossip-look-ms", "0"], {
    cwd: project,
    stdio: "ignore",
  });
  try {
    await eventually("the node is ready", async () => {
      const answer = await fetch(`http://${address}/readyz`).catch(() => undefined);
      return answer?.ok === true;
    });
    await run(["--eval", exampleOf("packages/client").replaceAll("127.0.0.1:10001", address)]);
  } finally {
    node.kill();
    await once(node, "close");
  }
});

function exampleOf(folder: string): string {
  const readme = readFileSync(join(installed(folder), "README.md"), "utf8");
  const example = /```ts\n([\s\S]*?)```/.exec(readme)?.[1];
  assert.ok(example !== undefined, `${folder}/README.md has no example`);
  return example;
}

function run(args: readonly string[]): Promise<{ stdout: string }> {
  const all = args[0] === "--eval" ? ["--input-type=module", ...args] : args;
  return promisify(execFile)(process.execPath, all, { cwd: project, timeout: 60_000 });
}
