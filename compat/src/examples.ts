/** The examples of the manual that a release's record keeps, as files that can be run. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { extname, join } from "node:path";
import { assert } from "@caucus/base";

/** The page, and the places among its blocks of the file's language. Without places, all blocks. */
type Source = readonly [page: string, ...places: number[]];

const TYPESCRIPT = "docs/guides/typescript.md";
const SERVICES = "docs/guides/services.md";

const EXAMPLES: Readonly<Record<string, Source>> = {
  "readme.ts": ["README.md"],
  "first-program.js": [TYPESCRIPT, 0],
  "failover.test.ts": [TYPESCRIPT, 0],
  "secured.ts": [TYPESCRIPT, 1],
  "start-node.ts": [TYPESCRIPT, 2],
  "client.ts": ["packages/client/README.md"],
  "services.ts": [SERVICES],
  "recipes.js": ["examples/recipes/README.md"],
  "chitchat.ts": ["packages/chitchat/README.md"],
  "raft-driver.js": ["packages/raft/README.md"],
  "start-raft.ts": ["packages/raft/guide.md"],
  // The last two blocks need two terminals.
  "keys.sh": ["docs/guides/keys.md", ...Array.from({ length: 15 }, (_, place) => place)],
  "locks.sh": ["docs/guides/locks.md"],
};

/** Fragments take a client for given. */
const CLIENT = `import { createClient } from "caucus/client";
const client = createClient({ endpoints: ["http://127.0.0.1:10001"] });
`;

/** Writes the examples of the checkout at `root` into `folder`. */
export function recordExamples(root: string, folder: string): void {
  mkdirSync(folder, { recursive: true });
  for (const [name, [page, ...places]] of Object.entries(EXAMPLES)) {
    const fence = new RegExp(`^\`{3}${extname(name).slice(1)}\n(.*?)^\`{3}`, "gms");
    const blocks = Array.from(readFileSync(join(root, page), "utf8").matchAll(fence), (x) => x[1]);
    const chosen = places.length === 0 ? blocks : places.map((place) => blocks[place]);
    assert(chosen.length > 0 && !chosen.includes(undefined), `${page} has the blocks of ${name}`);
    writeFileSync(join(folder, name), (page === SERVICES ? CLIENT : "") + chosen.join(""));
  }
}
