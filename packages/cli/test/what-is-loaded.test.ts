import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const main = fileURLToPath(new URL("../src/main.js", import.meta.url));

/** The packages that a command loads, according to the coverage report of V8. */
async function packagesLoadedBy(...argv: readonly string[]): Promise<ReadonlySet<string>> {
  const directory = mkdtempSync(join(tmpdir(), "caucus-loaded-"));
  try {
    const env = { ...process.env, NODE_V8_COVERAGE: directory };
    await promisify(execFile)(process.execPath, [main, ...argv], { env });
    const [report = ""] = readdirSync(directory);
    const { result } = JSON.parse(readFileSync(join(directory, report), "utf8")) as {
      readonly result: readonly { readonly url: string }[];
    };
    return new Set(
      result.flatMap(({ url }) => /(?:packages|node_modules)\/([^/]+)/.exec(url)?.[1] ?? []),
    );
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

test("a command that asks a cluster loads no node, no server and no parser of files", async () => {
  assert.deepEqual([...(await packagesLoadedBy("kv", "get", "--help"))].sort(), [
    "base",
    "cli",
    "client",
  ]);
  assert.deepEqual([...(await packagesLoadedBy("import", "--help"))].sort(), [
    "base",
    "cli",
    "client",
  ]);
  assert.ok((await packagesLoadedBy("node", "--help")).has("http"), "this test sees nothing");
});

test("a command that runs nodes in other processes loads no server itself", async () => {
  for (const argv of [
    ["cluster", "status", "--help"],
    ["demo", "--help"],
  ]) {
    const loaded = await packagesLoadedBy(...argv);
    assert.ok(loaded.has("cli"), "this test sees nothing");
    for (const server of ["fastify", "@grpc", "rpc", "storage"]) {
      assert.ok(!loaded.has(server), `caucus ${argv.join(" ")} loads ${server}`);
    }
  }
});
