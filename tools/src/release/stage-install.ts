/**
 * `npm run stage [-- --engines] [--target DIR]`: completes the build in dist/ to Caucus as one package. It has a node_modules
 * of its own, with the workspaces, which npm would not install, and with their libraries at the
 * versions that are tested. The storage engines and koffi depend on the platform, so npm fetches those.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { writeSbom } from "./sbom.ts";
import { stageEntries } from "./stage-entries.ts";
import { modulesOf, stageModules } from "./stage-modules.ts";
import { removeUnusedTypes } from "./unused-types.ts";

/** Our declarations name the types of Node.js, which a user's project may lack. */
const NODE_TYPES = "node_modules/@types/node";

const { values } = parseArgs({
  options: { engines: { type: "boolean" }, target: { type: "string" } },
});
const TARGET = join(values.target ?? ".", "dist");

const modules = modulesOf(values.engines === true, [NODE_TYPES]);
stageModules(TARGET, modules);
await stageEntries(TARGET);
removeUnusedTypes(TARGET);
writeSbom(TARGET, modules, { hasNode: false });
