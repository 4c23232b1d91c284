#!/usr/bin/env node
/**
 * Committed, unlike dist/, so that npm can link the command before the first build. CommonJS, because
 * setting up the loader of ES modules would add a tenth to the cost of `caucus kv get`.
 */
const { statSync } = require("node:fs");
const { join } = require("node:path");

const MAIN = "../dist/src/main.js";
/** The same program, which starts faster (tools/src/bundle-cli.ts). */
const BUNDLE = "../dist/bundle/caucus.cjs";

/** When a file was written; -Infinity if it does not exist. */
const writtenMs = (path) =>
  statSync(join(__dirname, path), { throwIfNoEntry: false })?.mtimeMs ?? -Infinity;

// In a checkout, the compiler may have run alone since the bundle was made.
const compiledMs = ["base", "client", "cli"].map((name) =>
  writtenMs(`../../${name}/dist/tsconfig.tsbuildinfo`),
);

if (writtenMs(BUNDLE) > Math.max(...compiledMs)) {
  require(BUNDLE);
} else if (writtenMs(MAIN) > -Infinity) {
  void import(MAIN);
} else {
  process.stderr.write("caucus: not built yet; run npm run build first\n");
  process.exitCode = 1;
}
