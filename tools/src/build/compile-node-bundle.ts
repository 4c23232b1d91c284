/**
 * Runs the bundle of `caucus node` with the given arguments, and keeps the code that V8 has compiled
 * meanwhile for packages/cli/bin/caucus.js.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import v8 from "node:v8";
import { Script } from "node:vm";
import { BUILT } from "./output.ts";

// V8 rejects code that was compiled under other flags, and a node loads it before it sets its own. It can't do
// without `gc`, so that flag is taken back below.
const { setFlagsFromString } = v8;
v8.setFlagsFromString = (flags) => void (flags === "--expose-gc" && setFlagsFromString(flags));

const bundle = pathToFileURL(join(BUILT, "cli/bundle/node.js"));
const script = new Script(readFileSync(bundle, "utf8"), { filename: bundle.href });
await script.runInThisContext()(bundle.href);
setFlagsFromString("--no-expose-gc");
const name = `node-${process.version}-${process.versions.v8}-${process.platform}-${process.arch}.cache`;
writeFileSync(new URL(name, bundle), script.createCachedData());
