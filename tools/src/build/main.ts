/** `npm run build`: writes the code that ships. It checks no types, which is the job of `npm test`. */
import { execFileSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  globSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { withoutInternalMembers } from "./internal-members.ts";
import { BUILT, ROOT } from "./output.ts";

interface Manifest {
  /** What a package has besides its code. */
  readonly files?: readonly string[];
  readonly exports: Readonly<Record<string, string>>;
}

/** Fields that matter only in this repository. */
const LEFT_OUT: ReadonlySet<string> = new Set(["private", "scripts", "devDependencies", "files"]);

const began = new Date();
rmSync(join(ROOT, "dist"), { recursive: true, force: true });
const tsc = [
  join(ROOT, "node_modules/typescript/bin/tsc"),
  "-p",
  join(ROOT, "tsconfig.build.json"),
];
execFileSync(process.execPath, tsc, { stdio: "inherit" });
await import("./bundle-dashboard.ts");
for (const name of readdirSync(BUILT)) completePackage(name);
await import("./bundle-cli.ts");
await import("./bundle-threads.ts");
await import("./train-node-bundle.ts");

// packages/cli/bin/caucus.js runs a build only if it has ended, and began after the last change of a source.
const stamp = join(ROOT, "dist/.built");
writeFileSync(stamp, "");
utimesSync(stamp, began, began);

function completePackage(name: string): void {
  const [source, target] = [join(ROOT, "packages", name), join(BUILT, name)];
  const manifest = JSON.parse(readFileSync(join(source, "package.json"), "utf8")) as Manifest;
  for (const path of manifest.files ?? [])
    cpSync(join(source, path), join(target, path), { recursive: true });
  for (const path of globSync("**/*.d.ts", { cwd: target }).map((file) => join(target, file)))
    writeFileSync(path, withoutInternalMembers(readFileSync(path, "utf8")));
  // npm puts a library here if another package needs another version of it.
  if (existsSync(join(source, "node_modules")))
    symlinkSync(join(source, "node_modules"), join(target, "node_modules"), "junction");
  const entries = Object.entries(manifest.exports)
    .map(([entry, path]) => ({
      entry,
      types: path.replace(/ts$/, "d.ts"),
      path: path.replace(/ts$/, "js"),
    }))
    .filter(({ path }) => existsSync(join(target, path)));
  const built = {
    ...Object.fromEntries(Object.entries(manifest).filter(([field]) => !LEFT_OUT.has(field))),
    exports: Object.fromEntries(
      entries.map(({ entry, path, types }) => [entry, { types, default: path }]),
    ),
    // With `module: commonjs`, TypeScript 5 does not read `exports`.
    typesVersions: {
      "*": Object.fromEntries(
        entries.map(({ entry, types }) => [entry.slice(2) || "index", [types]]),
      ),
    },
  };
  writeFileSync(join(target, "package.json"), `${JSON.stringify(built, undefined, 2)}\n`);
}
