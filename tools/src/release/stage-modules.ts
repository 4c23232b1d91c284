/** The node_modules of every install: the workspaces, and their libraries at the versions that are tested. */
import { cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { BUILT } from "../build/output.ts";
import { workspacesOf } from "../workspaces.ts";

export interface Locked {
  readonly version: string;
  readonly license?: string;
  readonly integrity?: string;
  readonly link?: boolean;
  /** Of a link: the folder of its workspace. */
  readonly resolved?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  /** Names the peers that are optional. */
  readonly peerDependenciesMeta?: object;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** The folders of packages in the checkout, each with the folders of those that it depends on. */
export type Modules = ReadonlyMap<string, readonly string[]>;

/** By folder in the checkout. */
export const LOCKED: Readonly<Record<string, Locked>> = JSON.parse(
  readFileSync("package-lock.json", "utf8"),
).packages;
export const PLATFORM: string = `${process.platform}-${process.arch}`;

const LICENCE = /licen[cs]e|notice|copying/i;
/** What nobody runs, by its path within a library. */
const UNUSED_OF_LIBRARY =
  /^(node_modules|tests?|__tests__|docs?|examples?|bench(marks?)?|coverage|\.[^/\\]+)$|\.(map|md|markdown|tsbuildinfo)$|(?<!\.d)\.[cm]?ts$/i;
/** Only `@caucus/rpc/testing` needs the first, the runtime Bare the second, and a compiler of C++ the others. */
const UNUSED_LIBRARIES: ReadonlySet<string> = new Set([
  "@grpc/grpc-js",
  "bare-fs",
  "napi-macros",
  "node-addon-api",
  "prebuildify",
]);

/** The workspaces that ship, the folders in `more`, and all that these depend on, directly or not. */
export function modulesOf(hasOptional: boolean, more: readonly string[] = []): Modules {
  const folders = workspacesOf(".").filter((folder) => folder.startsWith("packages/"));
  const modules = new Map<string, readonly string[]>();
  const found = new Set([...folders, ...more]);
  for (const user of found) {
    const {
      dependencies,
      optionalDependencies,
      peerDependencies = {},
      peerDependenciesMeta = {},
    } = LOCKED[user] ?? {};
    const needed = [
      ...Object.keys(peerDependencies).filter((name) => !(name in peerDependenciesMeta)),
      ...Object.keys({ ...dependencies, ...(hasOptional && optionalDependencies) }),
    ]
      .filter((name) => !UNUSED_LIBRARIES.has(name))
      .map((name) => locate(user, name))
      .filter((folder) => existsSync(folder));
    modules.set(user, [...new Set(needed)]);
    for (const folder of needed) found.add(folder);
  }
  return modules;
}

/** The folder in which `user` finds the package of that name. */
export function locate(user: string, name: string): string {
  const near = `${user}/node_modules/${name}`;
  if (near in LOCKED) return near;
  const outer = user.lastIndexOf("/node_modules/");
  if (outer >= 0) return locate(user.slice(0, outer), name);
  const top = `node_modules/${name}`;
  return (LOCKED[top]?.link && LOCKED[top].resolved) || top;
}

/** Where a folder of the checkout is in an install. */
export function stagedPath(folder: string): string {
  return folder.replace(/^packages\//, "node_modules/@caucus/");
}

/** Replaces `target` by a folder with these modules. If it is the build's own folder, the build is completed there. */
export function stageModules(target: string, modules: Modules): void {
  const scope = join(target, "node_modules/@caucus");
  if (resolve(scope) !== BUILT) {
    rmSync(target, { recursive: true, force: true });
    cpSync(BUILT, scope, { recursive: true });
  }
  for (const folder of modules.keys()) {
    const staged = join(target, stagedPath(folder));
    const filter = (file: string): boolean =>
      LICENCE.test(basename(file)) || !UNUSED_OF_LIBRARY.test(relative(folder, file));
    if (folder.includes("node_modules/")) cpSync(folder, staged, { recursive: true, filter });
    // The build only links the libraries that npm has put into a workspace. They come later in `modules`.
    else rmSync(join(staged, "node_modules"), { recursive: true, force: true });
  }
}
