/** An install offers few modules, so no compiler ever reads most of the declarations in it. */
import { execFileSync } from "node:child_process";
import { readdirSync, realpathSync, rmSync } from "node:fs";
import { join, relative, sep } from "node:path";

const TSC = "node_modules/typescript/bin/tsc";
const DECLARATION = /\.d\.[cm]?ts$/;

/** Removes the declarations that the entries in `target` don't lead to. */
export function removeUnusedTypes(target: string): void {
  const root = realpathSync(target);
  const entries = readdirSync(root)
    .filter((name) => DECLARATION.test(name))
    .map((name) => join(root, name));
  const options = ["--ignoreConfig", "--listFilesOnly", "--module", "nodenext"];
  const listed = execFileSync(process.execPath, [TSC, ...options, ...entries], {
    encoding: "utf8",
  });
  const used = new Set(listed.split(/\r?\n/).map((path) => unitOf(relative(root, path))));
  for (const path of readdirSync(root, { recursive: true, encoding: "utf8" }))
    if (DECLARATION.test(path) && !used.has(unitOf(path))) rmSync(join(root, path));
}

/** A library counts as a whole, because other settings of a compiler choose other files of it. */
function unitOf(path: string): string {
  const slashed = path.replaceAll(sep, "/");
  return /^(.*node_modules\/(?!@caucus\/)(?:@[^/]+\/)?[^/]+)\//.exec(slashed)?.[1] ?? slashed;
}
