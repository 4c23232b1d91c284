/**
 * `npm run stage [-- --engines] [--target DIR]`: completes the build in dist/ to Caucus as one package. It has a node_modules
 * of its own, with the workspaces, which npm would not install, and with their libraries at the
 * versions that are tested. The storage engines and koffi depend on the platform, so npm fetches those.
 */
import { cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { BUILT } from "../build/output.ts";
import { workspacesOf } from "../workspaces.ts";
import { stageEntries } from "./stage-entries.ts";
import { removeUnusedTypes } from "./unused-types.ts";

interface Locked {
  readonly link?: boolean;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  /** Names the peers that are optional. */
  readonly peerDependenciesMeta?: object;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** What nobody runs, by its path within a library. */
const UNUSED_OF_LIBRARY =
  /^(node_modules|tests?|__tests__|docs?|examples?|bench(marks?)?|coverage|\.[^/\\]+)$|\.(map|md|markdown|tsbuildinfo)$|(?<!\.d)\.[cm]?ts$/i;
/** Only `@caucus/rpc/testing` needs the first, a compiler of C++ the second, and the runtime Bare the third. */
const UNUSED_LIBRARIES: ReadonlySet<string> = new Set([
  "@grpc/grpc-js",
  "node-addon-api",
  "bare-fs",
]);
/** Our declarations name the types of Node.js, which a user's project may lack. */
const NODE_TYPES = "node_modules/@types/node";
const LICENCE = /licen[cs]e|notice|copying/i;

const { values } = parseArgs({
  options: { engines: { type: "boolean" }, target: { type: "string" } },
});
const TARGET = join(values.target ?? ".", "dist");
const SCOPE = join(TARGET, "node_modules/@caucus");

const folders = workspacesOf(".").filter((folder) => folder.startsWith("packages/"));
if (resolve(SCOPE) !== BUILT) {
  rmSync(TARGET, { recursive: true, force: true });
  cpSync(BUILT, SCOPE, { recursive: true });
}
// The build only links the libraries that npm has put into a package.
for (const folder of folders)
  rmSync(join(SCOPE, basename(folder), "node_modules"), { recursive: true, force: true });
for (const path of librariesOf(folders, values.engines === true)) {
  const target = join(TARGET, path.replace(/^packages\//, "node_modules/@caucus/"));
  const filter = (file: string): boolean =>
    LICENCE.test(basename(file)) || !UNUSED_OF_LIBRARY.test(relative(path, file));
  cpSync(path, target, { recursive: true, filter });
}
await stageEntries(TARGET);
removeUnusedTypes(TARGET);

/** The installed folders of all that `users` depend on, directly or not. */
function librariesOf(users: readonly string[], hasOptional: boolean): readonly string[] {
  const { packages } = JSON.parse(readFileSync("package-lock.json", "utf8")) as {
    packages: Readonly<Record<string, Locked>>;
  };
  const locate = (user: string, name: string): string => {
    const near = `${user}/node_modules/${name}`;
    if (near in packages) return near;
    const outer = user.lastIndexOf("/node_modules/");
    return outer < 0 ? `node_modules/${name}` : locate(user.slice(0, outer), name);
  };
  const found = new Set([...users, NODE_TYPES]);
  for (const user of found) {
    const {
      dependencies,
      optionalDependencies,
      peerDependencies = {},
      peerDependenciesMeta = {},
    } = packages[user] ?? {};
    const peers = Object.keys(peerDependencies).filter((name) => !(name in peerDependenciesMeta));
    for (const name of [
      ...peers,
      ...Object.keys({ ...dependencies, ...(hasOptional && optionalDependencies) }),
    ]) {
      if (UNUSED_LIBRARIES.has(name)) continue;
      const path = locate(user, name);
      if (packages[path]?.link !== true && existsSync(path)) found.add(path);
    }
  }
  return [...found].slice(users.length);
}
