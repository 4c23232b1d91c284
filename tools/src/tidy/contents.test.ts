import assert from "node:assert/strict";
import { test } from "node:test";
import { contents } from "./contents.ts";
import { Repository } from "./repository.ts";

test("a page that no table of contents lists is a problem", () => {
  const repository = Repository.of({
    "docs/README.md": "[keys](guides/keys.md)",
    "docs/guides/keys.md": "",
    "docs/guides/locks.md": "",
    "docs/spec/README.md": "[node.md](node.md)",
    "docs/spec/node.md": "",
    "docs/spec/raft.md": "",
  });
  const paths = contents(repository).map(({ path }) => path);
  assert.deepEqual(paths, ["docs/guides/locks.md", "docs/spec/raft.md"]);
});
