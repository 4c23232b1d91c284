import assert from "node:assert/strict";
import { mkdtempDisposableSync, readFileSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "@caucus/base/testing";
import { CAUCUS_BIN, startProgram } from "@caucus/cli/testing";

const GUIDE = new URL("../../docs/operating/security.md", import.meta.url);

test("the commands at the top of the guide lead from nothing to three secured nodes", async (t) => {
  const ports = await freePorts(3);
  const blocks = readFileSync(GUIDE, "utf8").match(/(?<=^```sh\n).*?(?=^```)/gms) ?? [];
  const commands = blocks
    .slice(0, 4)
    .join("")
    .replace(/:1000([123])/g, (_, label) => `:${ports[label - 1]}`);
  using temporary = mkdtempDisposableSync(join(tmpdir(), "caucus-from-nothing-"));
  const directory = temporary.path;
  symlinkSync(CAUCUS_BIN, join(directory, "caucus"));
  const script = `set -e; cd; PATH=~:$PATH; trap 'kill -9 $(jobs -p); wait' EXIT\n${commands}`;
  const startMs = performance.now();
  await using shell = startProgram("bash", ["-c", script], { HOME: directory });
  assert.equal((await shell.ended).code, 0, shell.printed());
  t.diagnostic(`${Math.round(performance.now() - startMs)} ms`);
  const { out } = shell.output();
  assert.match(out, /"value":"world".*"status":401/s);
  assert.equal(out.match(/https:\S+ +voter +(leader|follower)/g)?.length, 3, out);
});
