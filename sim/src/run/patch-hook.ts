/** Loaded into a process (`node --import`), whose sources then have the patches in this module's URL. */
import { registerHooks } from "node:module";
import type { Patch } from "../kernel/mutant.ts";
import { patchedSources } from "./patched-sources.ts";

const patches = JSON.parse(new URL(import.meta.url).searchParams.get("patches") ?? "") as Patch[];
const sources = patchedSources({ name: "", patches });

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const source = sources.get(url);
    return source === undefined ? loaded : { ...loaded, source };
  },
});
