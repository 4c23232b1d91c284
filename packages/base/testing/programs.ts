import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, isAbsolute, join } from "node:path";

/** The path of an installed program, or undefined. */
export function installed(name: string): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin"];
  return folders.map((folder) => join(folder, name)).find(existsSync);
}

/** What a test can name besides programs and paths, and how to find out whether it is there. */
const FEATURES: ReadonlyMap<string, () => boolean> = new Map([
  ["Linux", () => process.platform === "linux"],
  ["rocksdb", () => succeeds('require("@nxtedition/rocksdb/binding.js")')],
  ["lmdb", () => succeeds('require("lmdb")')],
  ["127.0.0.2", () => canListenOn("127.0.0.2")],
  ["IPv6", () => canListenOn("::1")],
]);

const found = new Map<string, boolean>();

/**
 * The options of a test that is skipped unless the machine has all of these:
 *
 * - `"rocksdb"`, `"lmdb"`: this engine can be loaded.
 * - `"127.0.0.2"`: loopback has further addresses than 127.0.0.1.
 * - `"IPv6"`: loopback has ::1.
 * - `"Linux"`, also for a program whose namesake on other systems has other flags.
 * - An absolute path, such as `"/proc"` or `"/dev/full"`.
 * - Any other name is that of a program.
 *
 * With `CI=true` on Linux x64, our runner fails if the reason for a skip begins with "not installed"
 * or "not available". The reason for IPv6 does not, because containers often lack it.
 */
export function needs(...names: readonly string[]): { readonly skip: string | false } {
  const missing = names.filter((name) => !has(name));
  const required = missing.filter((name) => name !== "IPv6");
  if (required.length === 0) return { skip: missing.length > 0 && "this machine has no IPv6" };
  const canInstall = required.every((name) => !FEATURES.has(name) && !/^\/(proc|dev)\b/.test(name));
  return { skip: `${canInstall ? "not installed" : "not available"}: ${required.join(", ")}` };
}

function has(name: string): boolean {
  const probe = FEATURES.get(name);
  if (probe === undefined)
    return isAbsolute(name) ? existsSync(name) : installed(name) !== undefined;
  const isThere = found.get(name) ?? probe();
  found.set(name, isThere);
  return isThere;
}

function canListenOn(host: string): boolean {
  return succeeds(`require("node:net").createServer().listen(0, "${host}", () => process.exit())`);
}

/**
 * Runs the code in another process. So the answer is there when a test is declared, and an engine
 * neither stays loaded in the test's process nor ends it on a processor that is too old.
 */
function succeeds(code: string): boolean {
  const options = { cwd: import.meta.dirname, stdio: "ignore" } as const;
  return spawnSync(process.execPath, ["--input-type=commonjs", "-e", code], options).status === 0;
}
