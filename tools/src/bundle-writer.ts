/** The storage's writer thread would load 160 modules at each opening, so it becomes one file. */
import { resolve } from "node:path";
import { build } from "esbuild";

const BUILT = resolve(import.meta.dirname, "../../../packages/storage/dist");

await build({
  entryPoints: [resolve(BUILT, "src/database/writer-thread.js")],
  outfile: resolve(BUILT, "bundle/writer-thread.js"),
  bundle: true,
  format: "esm",
  platform: "node",
});
