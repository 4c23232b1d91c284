import assert from "node:assert/strict";
import { test } from "node:test";
import { layers } from "./layers.ts";
import { Repository } from "./repository.ts";

function messages(files: Readonly<Record<string, string>>): string[] {
  const all = Object.entries(files).map(([path, text]) => [`packages/kv/src/${path}`, text]);
  return layers(Repository.of(Object.fromEntries(all))).map(({ message }) => message);
}

test("a folder imports those below it, and a test any", () => {
  assert.deepEqual(messages({ "core/keys/a.ts": 'import "../../wire/b.ts";' }), []);
  assert.deepEqual(messages({ "wire/b.test.ts": 'import "../core/a.ts";' }), []);
});

test("an import that runs upward is a problem, even of a type", () => {
  assert.deepEqual(messages({ "wire/b.ts": 'import type { A } from "../core/keys/a.ts";' }), [
    "wire must not import core, which is above it",
  ]);
});

test("a folder that has no place in the order is a problem", () => {
  assert.match(messages({ "misc/a.ts": "" }).join(), /misc is not in the table/);
});
