/** The storage's writer thread would load many modules at each opening, so it is bundled, in a part for each engine. */
import { rmSync } from "node:fs";
import { resolve } from "node:path";
import { build } from "esbuild";

const BUILT = resolve(import.meta.dirname, "../../../packages/storage/dist");

rmSync(resolve(BUILT, "bundle"), { recursive: true, force: true });
await build({
  entryPoints: [resolve(BUILT, "src/database/writer-thread.js")],
  outdir: resolve(BUILT, "bundle"),
  splitting: true,
  bundle: true,
  format: "esm",
  platform: "node",
});
