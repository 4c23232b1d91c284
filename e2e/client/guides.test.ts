/** Runs the code of the guides to locks and TypeScript, and of the recipes, as a reader would. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { promisify } from "node:util";
import { needs } from "@caucus/base/testing";
import { CAUCUS_BIN, withClient } from "@caucus/cli/testing";

async function blocksOf(path: string, language: string, endpoint: string): Promise<string[]> {
  const text = await readFile(new URL(`../../${path}`, import.meta.url), "utf8");
  const blocks = [...text.matchAll(new RegExp(`^\`{3}${language}\n(.*?)^\`{3}`, "gms"))];
  return blocks.map(([, code = ""]) =>
    code.replaceAll('"caucus/', '"@caucus/').replace(/http:\/\/127\.0\.0\.1:1000\d/g, endpoint),
  );
}

function runModule(script: string): Promise<{ stdout: string }> {
  const options = { cwd: import.meta.dirname, timeout: 60_000 };
  return promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script], options);
}

const USE_RECIPES = `
import assert from "node:assert/strict";
import { once } from "node:events";
import { eventually } from "@caucus/base/testing";
const stopping = new AbortController();
const { signal } = stopping;

assert.equal(pageSize(), 20);
await client.json().write("config/web", { pageSize: 50 });
await eventually("the new setting", () => pageSize() === 50);
config.close();

const [tokens, handled] = [[], []];
const running = [
  lead("here", (lock) => tokens.push(lock.token) && once(lock.signal, "abort"), signal),
  ...[1, 2].map(() => work((job) => handled.push(job), signal)),
  announce("web/1", "10.0.0.7:80", signal),
];
for (const job of [1, 2, 3, 4]) await submit(job);
await eventually("all jobs", async () => (await client.list("jobs/")).entries.length === 0);
assert.deepEqual(handled.sort(), [1, 2, 3, 4]);
await eventually("a leader", () => tokens.length === 1);
await client.leases.revoke((await client.showLock("scheduler")).holder.lease);
await eventually("a leader again", () => tokens.length === 2);
await eventually("the service", async () => (await client.get("services/web/1")) !== undefined);

const allowed = await Promise.all([1, 2, 3, 4, 5].map(() => isAllowed("ann", 3)));
assert.equal(allowed.filter(Boolean).length, 3);

stopping.abort();
await Promise.allSettled(running);
assert.equal(await client.get("services/web/1"), undefined);
`;

test("the recipes do what they say, and leave nothing that keeps a process alive", () =>
  withClient(async (_, endpoint) => {
    const script =
      (await blocksOf("examples/recipes/README.md", "js", endpoint)).join("") + USE_RECIPES;
    await runModule(script);
  }));

test("the first program of the guide to TypeScript reads what it wrote", () =>
  withClient(async (_, endpoint) => {
    const [script = ""] = await blocksOf("docs/guides/typescript.md", "js", endpoint);
    assert.equal((await runModule(script)).stdout, "blue\n");
  }));

test("each command of the guide to locks works, one after the other", needs("bash", "curl"), () =>
  withClient(async (client, endpoint) => {
    const strict = `set -eu; export CAUCUS_ENDPOINT=${endpoint}
      curl() { command curl -sS --fail-with-body "$@"; }\n`;
    const commands = (await blocksOf("docs/guides/locks.md", "sh", endpoint))
      .join("")
      .replaceAll("npx caucus", `"${process.execPath}" "${CAUCUS_BIN}"`);
    const { stdout } = await promisify(execFile)("bash", ["-c", strict + commands]);
    assert.match(stdout, /"value":"10.0.0.8:80"/);
    assert.equal((await client.get("last-backup"))?.version, 2);
    assert.equal((await client.showLock("backup")).holder, undefined);
  }),
);
