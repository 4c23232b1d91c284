import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ENTRIES } from "../src/release/stage-entries.ts";

const PAGE = readFileSync(new URL("../../docs/reference/typescript.md", import.meta.url), "utf8");
const namesIn = (cell = "") => [...cell.matchAll(/`([\w./]+)`/g)].map(([, name = ""]) => name);

/** The names in the first and the second cell of each row. */
function rowsUnder(heading: string): [string[], string[]][] {
  const [section = ""] = PAGE.split(`\n## ${heading}\n`)[1]?.split("\n#") ?? [];
  return [...section.matchAll(/^\| (.*) \| (.*) \|$/gm)]
    .slice(1)
    .map(([, first, second]) => [namesIn(first), namesIn(second)]);
}

test("the manual has every module that users can import, and only names that these have", async () => {
  const rows = rowsUnder("Imports").map(([[module = ""], names]) => {
    return { entry: module.split("/").slice(1).join("-") || "index", names };
  });
  assert.deepEqual(
    rows.map(({ entry }) => entry),
    Object.keys(ENTRIES),
  );
  for (const { entry, names } of rows) {
    const parts = await Promise.all(
      (ENTRIES[entry] ?? []).map((part) => import(`@caucus/${part}`)),
    );
    const missing = names.filter((name) => !parts.some((part) => name in part));
    assert.deepEqual(missing, [], entry);
  }
});

test("the manual has every method of the client, and no other", async () => {
  const { createClient } = await import(`@caucus/${ENTRIES["client"]?.[0]}`);
  const methods = Object.entries(createClient({ endpoints: ["http://127.0.0.1:1"] })).flatMap(
    ([name, member]) =>
      typeof member === "function"
        ? [name]
        : Object.keys(member as object).map((method) => `${name}.${method}`),
  );
  const shown = rowsUnder("The client").flatMap(([, names]) => names);
  assert.deepEqual(shown.sort(), methods.sort());
});
