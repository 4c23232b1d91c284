/**
 * A copy of the build, which can be broken on purpose. It has its own folder under
 * node_modules/.cache. The packages are in node_modules/@caucus inside that folder, so imports
 * inside the copy resolve to the copy.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Mutant } from "../kernel/mutant.ts";

const REPOSITORY = fileURLToPath(new URL("../../../../", import.meta.url));
const PACKAGES = [
  "base",
  "raft",
  "kv",
  "storage",
  "node",
  "rpc",
  "chitchat",
  "security",
  "registry",
];
/** What the `caucus` command of a copy needs besides. */
export const COMMAND_PACKAGES: readonly string[] = [
  "server",
  "http",
  "etcd",
  "client",
  "cli-base",
  "daemon",
  "cli",
];
/** The folders that a package needs at run time. */
const FOLDERS = ["dist/src", "dist/testing", "bin", "proto"];

export class PatchedBuild {
  readonly #folder: string;
  /** Original contents of the patched files. */
  readonly #originals = new Map<string, string>();

  /**
   * `name` distinguishes builds that coexist. `more` lists packages to copy in addition to those
   * that simulations need.
   */
  constructor(name: string, more: readonly string[] = []) {
    this.#folder = join(REPOSITORY, "node_modules", ".cache", "caucus-mutants", name);
    this.remove();
    for (const folder of [...PACKAGES, ...more]) this.#copy(join("packages", folder), folder);
    this.#copy("sim", "sim");
  }

  /** The script that runs seeds on this copy. */
  get worker(): string {
    return join(this.#packageFolder("sim"), "dist", "src", "run", "seed-worker.js");
  }

  /** The `caucus` command of this copy, which needs `COMMAND_PACKAGES`. */
  get program(): string {
    return join(this.#packageFolder("cli"), "bin", "caucus.js");
  }

  /** Copies a compiled test, and a package's folder `test` with it. `file` is relative to the packages folder. */
  addTest(file: string): string {
    const copied = file.replace(/(?<=\/dist\/test)\/.*/, "");
    cpSync(join(REPOSITORY, "packages", copied), this.#packageFolder(copied), { recursive: true });
    return this.#packageFolder(file);
  }

  /** @throws Error if a pattern does not occur exactly once. */
  apply(mutant: Mutant): void {
    for (const { file, find, replace } of mutant.patches) {
      const path = this.#packageFolder(file);
      const text = readFileSync(path, "utf8");
      const found = text.split(find).length - 1;
      if (found !== 1) {
        throw new Error(
          `mutant "${mutant.name}" must match ${file} once, not ${found} times: ${find}`,
        );
      }
      if (!this.#originals.has(path)) this.#originals.set(path, text);
      writeFileSync(
        path,
        text.replace(find, () => replace),
      );
    }
  }

  /** Undoes all patches. */
  restore(): void {
    for (const [path, text] of this.#originals) writeFileSync(path, text);
    this.#originals.clear();
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #packageFolder(path: string): string {
    return join(this.#folder, "node_modules", "@caucus", path);
  }

  #copy(from: string, to: string): void {
    const target = this.#packageFolder(to);
    mkdirSync(target, { recursive: true });
    cpSync(join(REPOSITORY, from, "package.json"), join(target, "package.json"));
    for (const folder of FOLDERS) {
      const source = join(REPOSITORY, from, folder);
      if (!existsSync(source)) continue;
      cpSync(source, join(target, folder), {
        recursive: true,
        filter: (path) => !/\.(d\.ts|map|test\.js)$/.test(path),
      });
    }
  }
}
