/** What `npm pack` would hold, without the registry. install.long.test.ts does the same through npm. */
import assert from "node:assert/strict";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { assertExamplesWork, node, ROOT } from "./documented-imports.ts";

test("the examples of the docs compile and run against an install, and their commands outlast kill -9", async (t) => {
  const project = mkdtempSync(join(tmpdir(), "caucus-staged-"));
  t.after(() => rmSync(project, { recursive: true }));
  const installed = join(project, "node_modules/caucus");
  mkdirSync(installed, { recursive: true });
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  cpSync(join(ROOT, "package.json"), join(installed, "package.json"));
  // The other types of this checkout would hide a declaration that needs them.
  mkdirSync(join(project, "node_modules/@types"));
  for (const name of ["@nxtedition", "lmdb", "etcd3", "consul", "@types/node"])
    symlinkSync(join(ROOT, "node_modules", name), join(project, "node_modules", name));
  await node(ROOT, "tools/src/release/stage-install.ts", "--target", installed);
  const files = readdirSync(installed, { recursive: true, encoding: "utf8" });
  assert.deepEqual(
    files.filter((path) =>
      /\.map$|(?<!\.d)\.ts$|fastify\/(test|docs)$|grpc-js$|(yaml|migrate)\/.*\.d\.ts$/.test(path),
    ),
    [],
  );
  assert.ok(files.includes("dist/node_modules/fastify/LICENSE"));
  assertSbomLists(join(installed, "dist/sbom.cdx.json"), files);
  await assertExamplesWork(project, 10_000);
  const command = join(installed, "dist/node_modules/@caucus/cli/bin/caucus.js");
  writeFileSync(join(project, "secret"), await node(project, command, "secret", "create"), {
    mode: 0o600,
  });
  assert.match(
    await node(project, command, "secret", "ca", "--secret-file", "secret"),
    /BEGIN CERT/,
  );
  const forJest = `require("${installed}/dist/index.cjs").startCluster({ secure: true })
    .then((own) => own.client.get("k").then(console.log).finally(own.stop))`;
  assert.equal(await node(project, "--input-type=commonjs", "--eval", forJest), "undefined\n");
});

/** Each package among `files`, with the version in its manifest, and besides only the dashboard's libraries. */
function assertSbomLists(sbom: string, files: readonly string[]): void {
  const read = (path: string) => JSON.parse(readFileSync(path, "utf8"));
  const entry = ({ name, version }: { name: string; version: string }) => `${name}@${version}`;
  const present = files
    .filter((path) => /node_modules\/(@[^/]+\/)?[^/]+\/package\.json$/.test(path))
    .map((path) => join(sbom, "../..", path));
  const bundled = readFileSync(join(ROOT, "packages/dashboard/dist/site/licences.txt"), "utf8")
    .match(/^[a-z]+(?=\n\n)/gm)
    ?.map((name) => join(ROOT, "node_modules", name, "package.json"));
  const expected = [...present, ...(bundled ?? [])].map((path) => entry(read(path)));
  assert.deepEqual(new Set(read(sbom).components.map(entry)), new Set(expected));
}
