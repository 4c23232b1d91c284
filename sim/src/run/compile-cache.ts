/** Loaded before a worker, since stripping the types of its sources would take longer than the seed of a mutant. */
import { enableCompileCache } from "node:module";
import { join } from "node:path";

enableCompileCache(join(import.meta.dirname, "../../../node_modules/.cache/compiled"));
