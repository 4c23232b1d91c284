#!/usr/bin/env node
/** Committed, unlike dist/, so that npm can link the command before the first build. */

// An import would load all that node:fs can do, streams included.
const { statSync } = process.getBuiltinModule("node:fs");

const MAIN = "../dist/src/main.js";
/** The same program, which starts faster (tools/src/bundle-cli.ts). */
const BUNDLE = "../dist/bundle/caucus.js";

/** When a file was written; -Infinity if it does not exist. */
const writtenMs = (path) =>
  statSync(new URL(path, import.meta.url), { throwIfNoEntry: false })?.mtimeMs ?? -Infinity;

// In a checkout, the compiler may have run alone since the bundle was made.
const compiledMs = ["base", "client", "cli"].map((name) =>
  writtenMs(`../../${name}/dist/tsconfig.tsbuildinfo`),
);

if (writtenMs(BUNDLE) > Math.max(...compiledMs)) {
  await import(BUNDLE);
} else if (writtenMs(MAIN) > -Infinity) {
  await import(MAIN);
} else {
  process.stderr.write("caucus: not built yet; run npm run build first\n");
  process.exitCode = 1;
}
