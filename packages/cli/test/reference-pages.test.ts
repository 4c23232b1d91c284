import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { commandsPage } from "../reference/commands-page.ts";
import { memoryPage } from "../reference/memory-page.ts";
import { routesPage } from "../reference/routes-page.ts";

const PAGES = { commands: commandsPage, "memory-sizes": memoryPage, routes: routesPage };

for (const [name, print] of Object.entries(PAGES)) {
  test(`docs/reference/${name}.md is what npm run fix writes`, async () => {
    const page = new URL(`../../../docs/reference/${name}.md`, import.meta.url);
    assert.equal(readFileSync(page, "utf8"), await print());
  });
}
