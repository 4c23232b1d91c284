/**
 * Runs the bundle of `caucus node` with the given arguments, and keeps the code that V8 has compiled
 * meanwhile for packages/cli/bin/caucus.js.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { Script } from "node:vm";

const bundle = new URL("../../../packages/cli/dist/bundle/node.js", import.meta.url);
const script = new Script(readFileSync(bundle, "utf8"), { filename: bundle.href });
await script.runInThisContext()(bundle.href);
const name = `node-${process.version}-${process.versions.v8}-${process.platform}-${process.arch}.cache`;
writeFileSync(new URL(name, bundle), script.createCachedData());
