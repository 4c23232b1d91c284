import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { docPaths } from "./doc-paths.ts";
import { Repository } from "./repository.ts";

function problemsOf(text: string): string[] {
  const files = { "docs/run/book.md": "# Book\n\n## No leader\n", "deploy/alerts.yaml": text };
  return docPaths(Repository.of(files)).map(({ line, message }) => `${line}: ${message}`);
}

test("a missing page or heading is reported with its line", () => {
  assert.deepEqual(problemsOf('See docs/gone.md.\n"../../docs/run/book.md#leader"'), [
    "1: the link leads nowhere: docs/gone.md",
    "2: no such heading: docs/run/book.md#leader",
  ]);
});

test("existing pages and headings pass, and so do the pages of other projects", () => {
  const text = "docs/run/book.md, docs/run/book.md#no-leader. https://example.org/docs/gone.md";
  assert.deepEqual(problemsOf(text), []);
});

test("the files for Docker, systemd and load balancers are read too", (t) => {
  const root = mkdtempSync(join(tmpdir(), "caucus-doc-paths-"));
  t.after(() => rmSync(root, { recursive: true }));
  const names = ["Dockerfile", "caucus.service", "haproxy.cfg", "nginx.conf"];
  for (const name of names) writeFileSync(join(root, name), "# See docs/gone.md.\n");
  const paths = docPaths(Repository.read(root)).map(({ path }) => path);
  assert.deepEqual(new Set(paths), new Set(names));
});
