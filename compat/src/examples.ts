/** Compiles and runs the README examples of a release, as a project beside a checkout would. */
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { freePorts } from "@caucus/base/testing";
import { RELEASES } from "@caucus/cli/internal";
import { fixturesOf, ROOT, run } from "./releases.ts";

const TSC: string = join(ROOT, "node_modules/typescript/bin/tsc");
const STRICT: readonly string[] = ["--strict", "--module", "nodenext", "--target", "es2023"];
const RUN_LIMIT_MS = 60_000;

/**
 * The paths of a release's examples, by their names without endings. The folder of a release has only
 * those that it added or changed, and the others are those of the release before it.
 */
export function examplesOf(version: string): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();
  for (const release of RELEASES) {
    const folder = join(fixturesOf(release.version), "examples");
    const files = existsSync(folder) ? readdirSync(folder) : [];
    for (const file of files.filter((name) => !name.startsWith(".")))
      paths.set(file.slice(0, -3), join(folder, file));
    if (release.version === version) break;
  }
  return paths;
}

export class ExampleProject {
  readonly #folder = mkdtempSync(join(tmpdir(), "caucus-examples-"));

  /** `root` is the built checkout whose packages the examples get. */
  constructor(version: string, root: string) {
    for (const path of examplesOf(version).values())
      cpSync(path, join(this.#folder, basename(path)));
    symlinkSync(join(root, "node_modules"), join(this.#folder, "node_modules"), "junction");
    writeFileSync(join(this.#folder, "package.json"), '{ "type": "module" }');
  }

  /** Returns the compiler's complaints. */
  async compile(): Promise<string> {
    const files = readdirSync(this.#folder).filter((file) => file.endsWith(".ts"));
    const args = [TSC, ...STRICT, "--types", "node", "--skipLibCheck", ...files];
    return await run(process.execPath, args, { cwd: this.#folder }).catch(
      (failure: { stdout: string }) => failure.stdout,
    );
  }

  /** Runs a compiled example. Its ports from 10001 on become `ports`, or else free ones. */
  async run(name: string, ports: readonly number[] = []): Promise<void> {
    const all = [...ports, ...(await freePorts(6))];
    const path = join(this.#folder, `${name}.js`);
    const code = readFileSync(path, "utf8")
      .replace(/\b1000([1-4])\b/g, (_, place) => String(all[place - 1]))
      .replace(/\b(8001|8600|2379)\b/g, String(all.at(-1)))
      .replace("listen(8000 + label", `listen(label === 1 ? ${all.at(-1)} : 0, "127.0.0.1"`);
    writeFileSync(path, code);
    const cwd = mkdtempSync(join(this.#folder, name));
    await run(process.execPath, [path], { cwd, timeout: RUN_LIMIT_MS });
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
