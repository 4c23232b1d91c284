/**
 * `npm run bench -- page FILE [NAME…]`: runs the benches that the Markdown file names in a comment like
 * `<!-- npm run bench core -->`, and puts what each prints between that line and `<!-- end -->`. Names
 * select benches, and `default` is the one without a name. Files of `--json` stand for the marks
 * `default` and `counts`, which then get their medians instead of a new run.
 */
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { usageError } from "./product/product-options.ts";

const SECTION = /(<!-- npm run bench([^\n]*) -->\n).*?(<!-- end -->)/gs;
const MAIN = fileURLToPath(new URL("main.js", import.meta.url));
const DEFAULT = "default";
/** The command that fills a mark from the files of `--json`. */
const FROM_RUNS: ReadonlyMap<string, readonly string[]> = new Map([
  [DEFAULT, ["medians"]],
  ["counts", ["medians", "--counts"]],
]);

export async function fillPage([file, ...chosen]: readonly string[]): Promise<void> {
  if (file === undefined) throw usageError("name the Markdown file to fill");
  const runs = chosen.filter((word) => word.endsWith(".json"));
  const marks = [...readFileSync(file, "utf8").matchAll(SECTION)].map((found) => found[2] ?? "");
  const ofRuns = marks.map(nameOf).find((name) => FROM_RUNS.has(name)) ?? DEFAULT;
  const names = chosen.map((word) => (runs.includes(word) ? ofRuns : word));
  const unknown = names.find((name) => !marks.map(nameOf).includes(name));
  if (unknown !== undefined) {
    throw usageError(`the bench must be one of ${marks.map(nameOf).join(", ")}, not ${unknown}`);
  }
  for (const mark of marks.filter((each) => names.length === 0 || names.includes(nameOf(each)))) {
    const medians = runs.length > 0 ? FROM_RUNS.get(nameOf(mark)) : undefined;
    const output = outputOf(medians === undefined ? wordsOf(mark) : [...medians, ...runs]);
    // A bench takes minutes, in which the page may have been edited.
    const filled = readFileSync(file, "utf8").replaceAll(SECTION, (old, begin, args, end) =>
      args === mark ? `${begin}\n${output}\n\n${end}` : old,
    );
    writeFileSync(file, filled);
  }
}

function wordsOf(mark: string): string[] {
  return mark.split(" ").filter((word) => word !== "" && word !== "--");
}

function nameOf(mark: string): string {
  return wordsOf(mark)[0] ?? DEFAULT;
}

function outputOf(args: readonly string[]): string {
  console.log(`npm run bench ${args.join(" ")}`);
  const { status, stdout } = spawnSync(process.execPath, [MAIN, ...args], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  });
  if (status !== 0) throw new Error(`the bench failed:\n${stdout}`);
  return stdout.trim();
}
