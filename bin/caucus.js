#!/usr/bin/env node
/** The command of an installed Caucus (tools/src/release/stage-install.ts), or of this checkout. */

// An import would load all that node:fs can do. It only lets an old Node.js get as far as its refusal.
const { existsSync } = process.getBuiltinModule?.("node:fs") ?? (await import("node:fs"));

const checkout = new URL("../packages/cli/bin/caucus.js", import.meta.url);
const installed = new URL("../dist/node_modules/@caucus/cli/bin/caucus.js", import.meta.url);
const program = [checkout, installed].find(existsSync);

if (program === undefined) {
  process.stderr.write(
    "caucus: this copy was not built; only npm builds it from git, and not with --ignore-scripts. Otherwise, as with pnpm, install the archive that npm pack makes in a checkout\n",
  );
  process.exitCode = 1;
} else {
  await import(program.href);
}
