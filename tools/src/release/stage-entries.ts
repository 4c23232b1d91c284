/** The modules that users import from `caucus`. `exports` of the root's manifest leads to these files. */
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { build } from "esbuild";

export const ENTRIES: Readonly<Record<string, readonly string[]>> = {
  index: ["cli"],
  client: ["client"],
  raft: ["raft", "node/raft"],
  "raft-memory": ["raft/memory"],
  "raft-testing": ["raft/testing"],
  chitchat: ["chitchat"],
  "chitchat-wire": ["chitchat/wire"],
  "chitchat-testing": ["chitchat/testing"],
};

/** Jest loads modules by itself, and only those of CommonJS. Node.js never gets these bundles. */
const FOR_JEST = ["index", "client"] as const;
/** Of the bundled modules, only this one needs to know where it is. */
const LOCATED = "node_modules/@caucus/cli/src/main-path.js";

/** `target` must have its node_modules already. */
export async function stageEntries(target: string): Promise<void> {
  for (const [name, parts] of Object.entries(ENTRIES)) {
    const text = parts.map((part) => `export * from "@caucus/${part}";\n`).join("");
    for (const ending of ["js", "d.ts"]) writeFileSync(join(target, `${name}.${ending}`), text);
  }
  for (const name of FOR_JEST) {
    const outfile = resolve(target, `${name}.cjs`);
    await build({
      entryPoints: [resolve(target, `${name}.js`)],
      outfile,
      bundle: true,
      format: "cjs",
      platform: "node",
      external: name === "index" ? ["@caucus/client"] : [],
      supported: { "dynamic-import": false },
      define: { "import.meta.url": "locatedUrl" },
      banner: {
        js:
          name === "index"
            ? `"use strict";\nconst locatedUrl = require("node:url").pathToFileURL(__dirname + "/${LOCATED}").href;`
            : "",
      },
    });
    // One copy of the client, so that its classes are the same through both entries.
    writeFileSync(
      outfile,
      readFileSync(outfile, "utf8").replaceAll(
        'require("@caucus/client")',
        'require("./client.cjs")',
      ),
    );
  }
}
