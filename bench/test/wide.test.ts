import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { type CaucusProcess, startProgram } from "@caucus/cli/testing";

const MAIN: string = fileURLToPath(new URL("../src/main.ts", import.meta.url));

/** Without a PATH there are no peers, so the rows are the same on every machine. */
function wide(...args: readonly string[]): CaucusProcess {
  return startProgram(process.execPath, [MAIN, "wide", ...args], { PATH: "" });
}

test("the wide benchmark prints its rows with the worst ratio first", async () => {
  const features = ["keys", "ranges", "transactions", "watches", "leases", "locks"];
  const rows = features.flatMap((name) => [`${name}+small+grpc`, `${name}+small+api`]);
  const run = wide("--seed=7", "--scale=0.1", `--rows=${rows.join()}`);
  assert.equal((await run.ended).code, 0, run.printed());
  const [title = "", , head, , ...lines] = run.output().out.trimEnd().split("\n");
  assert.match(title, /--seed 7 /);
  assert.equal(head, "| ratio | row | ms | beside | its ms | input |");
  const cells = lines.map((line) => line.slice(2).split(" | "));
  const [, , ms, beside] = cells.find(([, row]) => row === "ranges list-again small api") ?? [];
  assert.match(`${ms} ${beside}`, /^[\d.]+ caucus \S+ grpc$/);
  assert.deepEqual(new Set(cells.map(([, row]) => row?.split(" ")[0])), new Set(features));
  const ratios = cells.map(([ratio]) => Number(ratio));
  assert.ok(!ratios.some(Number.isNaN), run.printed());
  assert.deepEqual(
    ratios,
    ratios.toSorted((left, right) => right - left),
  );
});

test("a filter that matches no row is refused with the words that it may have", async () => {
  const run = wide("--rows=keys+lits");
  assert.equal((await run.ended).code, 2);
  assert.match(run.output().err, /no row has "keys\+lits"; .* list-again .* api-agent/);
});
