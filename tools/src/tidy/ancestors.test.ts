import assert from "node:assert/strict";
import { test } from "node:test";
import { ancestors } from "./ancestors.ts";
import { Repository } from "./repository.ts";

function messages(list: string, text: string, path = "packages/http/test/a.test.ts"): string[] {
  const repository = Repository.of({ "tools/src/tidy/ancestors.txt": list, [path]: text });
  return ancestors(repository).map(({ message }) => message);
}

test("a promise has a test that mentions it, alone or in a range, or a reason for none", () => {
  const list = "S0-01 a\nS0-02 b\nS0-03 c\nS0-04 d | no test: a licence\n";
  assert.deepEqual(messages(list, "S0-01 to S0-03"), []);
  assert.deepEqual(messages(list, "S0-01, S0-03"), ["no test mentions S0-02"]);
  assert.deepEqual(messages("S0-01 a", "S0-01", "README.md"), ["no test mentions S0-01"]);
});

test("a promise that is missing or listed twice is a problem", () => {
  assert.deepEqual(messages("", "S0-01"), ["S0-01 is missing"]);
  assert.deepEqual(messages("S0-01 a\nS0-01 b", "S0-01"), ["S0-01 is listed twice"]);
});
