/**
 * Which package may import which, as in ARCHITECTURE.md. The compiler checks only some of these
 * rules.
 */
import { importsOf } from "./masked-source.ts";
import { resolveRelative } from "./relative-path.ts";
import { isPure, type Problem, type Repository, workspaceOf } from "./repository.ts";

/** What each folder may import besides @caucus/base. "any" means e2e and all of packages/. */
const ARROWS: ReadonlyMap<string, readonly string[] | "any"> = new Map<
  string,
  readonly string[] | "any"
>([
  ["packages/base", []],
  ["packages/api", []],
  ["packages/chitchat", []],
  ["packages/raft", []],
  ["packages/kv", []],
  ["packages/client", ["api"]],
  ["packages/storage", ["raft", "kv"]],
  ["packages/security", []],
  ["packages/grpc", []],
  ["packages/rpc", ["grpc", "raft", "security"]],
  ["packages/node", ["chitchat", "raft", "kv", "storage", "rpc", "security"]],
  ["packages/registry", ["grpc", "kv", "node"]],
  ["packages/server", ["api", "kv", "node", "registry", "security"]],
  ["packages/consul", ["api", "kv", "node", "registry", "security", "server"]],
  ["packages/agent", ["grpc", "node", "registry", "security"]],
  ["packages/http", ["agent", "api", "consul", "grpc", "node", "registry", "server", "security"]],
  ["packages/dns", ["registry"]],
  ["packages/etcd", ["grpc", "kv", "node", "server", "security"]],
  ["packages/cli-base", ["client", "security"]],
  [
    "packages/daemon",
    [
      "agent",
      "api",
      "cli-base",
      "client",
      "consul",
      "dashboard",
      "dns",
      "etcd",
      "http",
      "node",
      "registry",
      "security",
      "server",
    ],
  ],
  ["packages/migrate", ["cli-base", "client", "consul", "etcd", "node", "registry"]],
  [
    "packages/cli",
    ["api", "cli-base", "client", "consul", "daemon", "http", "migrate", "node", "security"],
  ],
  ["packages/dashboard", ["client"]],
  ["e2e", "any"],
  ["deploy", "any"],
  ["compat", "any"],
  ["sim", "any"],
  ["bench", "any"],
  ["tools", ["api"]],
]);

/**
 * Which folders of the simulator may import each other. `run` and `main.ts` may import all of them.
 */
const SIM_ARROWS: ReadonlyMap<string, readonly string[]> = new Map([
  ["kernel", []],
  ["raft", ["kernel"]],
  ["gossip", ["kernel"]],
  ["nodes", ["kernel", "raft"]],
  ["registry", ["kernel"]],
]);

const NEVER_IMPORTED: ReadonlySet<string> = new Set(["compat", "deploy", "sim", "bench", "tools"]);

/** Imports and manifests follow the arrows; core and wire import only themselves and base. */
export function dependencyArrows(repository: Repository): Problem[] {
  return [...manifestArrows(repository), ...importArrows(repository)];
}

function manifestArrows(repository: Repository): Problem[] {
  const problems: Problem[] = [];
  for (const [folder, manifest] of repository.manifests()) {
    if (folder === "") continue;
    const path = `${folder}/package.json`;
    if (!ARROWS.has(folder)) {
      problems.push({ path, message: `${folder} is not in the table of tools/src/tidy/arrows.ts` });
      continue;
    }
    const names = Object.keys({
      ...manifest.dependencies,
      ...manifest.optionalDependencies,
      ...manifest.devDependencies,
      ...manifest.peerDependencies,
    });
    for (const name of names) {
      const target = siblingOf(name);
      if (target === undefined || mayImport(folder, target)) continue;
      problems.push({ path, message: `${folder} must not depend on ${name}` });
    }
  }
  return problems;
}

function importArrows(repository: Repository): Problem[] {
  const problems: Problem[] = [];
  for (const path of repository.withEnding(".ts")) {
    const folder = workspaceOf(path);
    if (folder === "") continue;
    for (const { specifier, line } of importsOf(repository.source(path))) {
      const reason = refusal(path, folder, specifier);
      if (reason !== undefined) problems.push({ path, line, message: `${specifier}: ${reason}` });
    }
  }
  return problems;
}

function refusal(path: string, folder: string, specifier: string): string | undefined {
  if (specifier.startsWith(".")) {
    const target = resolveRelative(path, specifier);
    if (workspaceOf(target) !== folder) return "another package is imported by its name";
    if (isPure(path) && !/\/src\/(core|wire|model)\//.test(target)) {
      return "core and wire import only themselves and @caucus/base";
    }
    const [from, to] = [simFolderOf(path), simFolderOf(target)];
    const allowed = SIM_ARROWS.get(from);
    if (allowed === undefined || to === from || allowed.includes(to)) return undefined;
    return `sim/src/${from} must not import sim/src/${to}`;
  }
  const target = siblingOf(specifier);
  // The records of the registry and of rights are part of the replicated state, and as pure as its rules.
  if (isPure(path) && target !== "base" && specifier !== "@caucus/kv")
    return "core and wire import only themselves and @caucus/base";
  if (target === undefined || target === nameOf(folder)) return undefined;
  return mayImport(folder, target) ? undefined : `${folder} must not import it`;
}

/** `kernel` for `sim/src/kernel/disk.ts`, and "" outside of the simulator. */
function simFolderOf(path: string): string {
  return /^sim\/src\/([^/]+)\//.exec(path)?.[1] ?? "";
}

function siblingOf(specifier: string): string | undefined {
  return /^@caucus\/([^/]+)/.exec(specifier)?.[1];
}

function nameOf(folder: string): string {
  return folder.split("/").at(-1) as string;
}

function mayImport(folder: string, target: string): boolean {
  if (NEVER_IMPORTED.has(target)) return false;
  const allowed = ARROWS.get(folder) ?? [];
  return target === "base" || allowed === "any" || allowed.includes(target);
}
