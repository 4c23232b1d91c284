/** A step of the build: makes the files that nodes serve at /ui. */
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { ROOT } from "./output.ts";

const PACKAGE = join(ROOT, "packages/dashboard");
const SITE = join(PACKAGE, "dist/site");

const { metafile } = await build({
  absWorkingDir: ROOT,
  entryPoints: [
    { in: join(PACKAGE, "src/main.tsx"), out: "app" },
    { in: join(PACKAGE, "src/app.css"), out: "app" },
  ],
  outdir: SITE,
  bundle: true,
  format: "esm",
  target: "es2022",
  minify: true,
  metafile: true,
  banner: { js: "/* Caucus, MIT licence. Those of its libraries are in licences.txt. */" },
});
for (const name of ["index.html", "icon.svg"]) cpSync(join(PACKAGE, "src", name), join(SITE, name));

// The libraries are not installed with Caucus, so their licences must travel with the bundle.
const libraries = new Set(
  Object.keys(metafile.inputs).flatMap((path) => /^node_modules\/([^/]+)/.exec(path)?.[1] ?? []),
);
const licences = [...libraries].map((name) => {
  const folder = join(ROOT, "node_modules", name);
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  if (file === undefined) throw new Error(`${name} has no licence file`);
  return `${name}\n\n${readFileSync(join(folder, file), "utf8")}`;
});
writeFileSync(join(SITE, "licences.txt"), licences.join("\n\n"));
