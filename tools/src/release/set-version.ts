/**
 * `npm run setversion -- 1.2.3`: sets the version of every package, and updates the references
 * between packages, and the releases that share a cluster.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { workspacesOf } from "../workspaces.ts";

type Json = Record<string, unknown>;

const [version = ""] = process.argv.slice(2);
if (!/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(version)) {
  console.error(`the version must be like 1.2.3 or 1.2.3-rc.1, not "${version}"`);
  process.exit(2);
}

const workspaces = workspacesOf(".");
for (const folder of [".", ...workspaces]) {
  const path = `${folder}/package.json`;
  write(path, withVersion(read(path)));
}
const lock = read("package-lock.json") as Json & { readonly packages: Record<string, Json> };
const packages = Object.entries(lock.packages).map(([path, entry]) => {
  const isOurs = path === "" || workspaces.includes(path);
  return [path, isOurs ? withVersion(entry) : entry];
});
write("package-lock.json", { ...lock, version, packages: Object.fromEntries(packages) });
writeReleases("packages/base/src/release.ts");
console.log(`All packages are ${version} now. CHANGELOG.md needs its heading.`);

/** A patch or a candidate keeps its previous release. */
function writeReleases(path: string): void {
  const lineOf = (text: string): string => text.split(".", 2).join(".");
  const text = readFileSync(path, "utf8");
  const line = lineOf(/ RELEASE: string = "(.+)"/.exec(text)?.[1] ?? "");
  const moved =
    line === lineOf(version)
      ? text
      : text.replace(/(?<=PREVIOUS_RELEASE: string = ").+(?=")/, `${line}.0`);
  writeFileSync(path, moved.replace(/(?<= RELEASE: string = ").+(?=")/, version));
}

function withVersion(manifest: Json): Json {
  const changed: Json = { ...manifest, version };
  for (const field of ["dependencies", "devDependencies"]) {
    const named = manifest[field] as Record<string, string> | undefined;
    if (named === undefined) continue;
    changed[field] = Object.fromEntries(
      Object.entries(named).map(([name, range]) => [
        name,
        name.startsWith("@caucus/") ? version : range,
      ]),
    );
  }
  return changed;
}

function read(path: string): Json {
  return JSON.parse(readFileSync(path, "utf8")) as Json;
}

function write(path: string, content: Json): void {
  writeFileSync(path, `${JSON.stringify(content, undefined, 2)}\n`);
}
