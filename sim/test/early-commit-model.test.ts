/** What ties the model of the early commits to the code. early-commit-model.proof.test.ts searches it. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { RAFT_MUTANTS } from "../src/raft/raft-mutants.ts";
import { MODEL, REMOVALS } from "./early-commit-removals.ts";
import { outcomeOf } from "./spin.ts";

const code = readFileSync(MODEL, "utf8").replace(/\/\*.*?\*\//gs, "");

function namesIn(text: string, pattern: RegExp): ReadonlySet<string | undefined> {
  return new Set([...text.matchAll(pattern)].map((match) => match[1]));
}

test("the table has exactly the removals that the model declares and uses", () => {
  const listed = new Set(Object.keys(REMOVALS));
  const declared = /mtype:Condition = \{\s*nothing,(.*?)\}/s.exec(code)?.[1] ?? "";
  assert.deepEqual(namesIn(declared, /(\w+)/g), listed);
  assert.deepEqual(namesIn(code, /(?<!#define )without\((\w+)\)/g), listed);
});

test("each property of the model is violated by some removal", () => {
  const violated = Object.values(REMOVALS).flatMap((removal) =>
    removal.kind === "harmless" ? [] : [removal.violates],
  );
  assert.deepEqual(namesIn(code, /(?<!#define )check\((\w+),/g), new Set(violated));
});

test("each mutant that a removal names exists", () => {
  const known = new Set(RAFT_MUTANTS.map(({ name }) => name));
  const named = Object.values(REMOVALS).flatMap((removal) =>
    removal.kind === "mutated" ? removal.mutants : [],
  );
  assert.deepEqual(
    named.filter((name) => !known.has(name)),
    [],
  );
});

test("a search holds only with a whole summary that no warning accompanies", () => {
  const summary =
    "Full statespace search for:\nState-vector 148 byte, depth reached 9, errors: 0\n  12 states, stored\n";
  assert.deepEqual(outcomeOf(summary), { kind: "holds", states: 12 });
  for (const output of [
    "",
    "Depth= 225 States= 1e+06 Transitions= 9e+06\n",
    `Warning: Search not completed\n${summary}`,
    `error: max search depth too small\n${summary}`,
    summary.replace("errors: 0", "errors: 1"),
    summary.replace("Full", "Bit"),
  ]) {
    assert.equal(outcomeOf(output).kind, "incomplete", output);
  }
});
