import { relative, resolve } from "node:path";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { withSourcePositions } from "./source-positions.ts";
import { sourceOf } from "./test-files.ts";

const SLOWEST_SHOWN = 10;
const TOTAL = /^(tests|suites|pass|fail|cancelled|skipped|todo) (\d+)$/;
/** The reason that `needs` of `@caucus/base/testing/internal` gives for a skip. */
const NOT_INSTALLED = /^not installed/;

/** Runs files with Node's own runner, prints what it prints, and adds up what several runs find. */
export class TestReport {
  readonly #isCi = process.env["CI"] === "true";
  readonly #secondsByFile = new Map<string, number>();
  readonly #totals = new Map<string, number>();
  readonly #lacking: string[] = [];

  /** Returns whether all files have passed. */
  async run(paths: readonly string[], timeoutMs: number, concurrency: number): Promise<boolean> {
    const files = paths.map((path) => resolve(path));
    const unfinished = new Set(files);
    let hasFailed = false;
    const events = run({
      files,
      concurrency,
      timeout: timeoutMs + 5_000, // after the file's own deadline, which reports what is still open
    });
    events.on("test:fail", (event) => {
      if (event.todo === undefined) hasFailed = true;
    });
    events.on("test:pass", ({ name, skip }) => {
      if (!NOT_INSTALLED.test(String(skip))) return;
      this.#lacking.push(`  ${name} (${skip})`);
      hasFailed ||= this.#isCi;
    });
    events.on("test:complete", (event) => {
      // The runner also reports each file as a test. The name of that test is the file's path.
      if (unfinished.delete(resolve(event.name)) || event.nesting > 0) return;
      const path = relative(".", event.file ?? ".").replaceAll("\\", "/");
      add(this.#secondsByFile, path, event.details.duration_ms / 1_000);
    });
    events.on("test:diagnostic", ({ message, nesting }) => {
      const [, name, count] = TOTAL.exec(message) ?? [];
      if (nesting === 0 && name !== undefined) add(this.#totals, name, Number(count));
    });
    const report = events.compose<NodeJS.ReadWriteStream>(new spec());
    for await (const text of report) process.stdout.write(withSourcePositions(String(text)));
    return !hasFailed && unfinished.size === 0;
  }

  /** Prints the slowest files, the tests that lack a program, and one `# name count` line per total. */
  print(): void {
    const slowest = [...this.#secondsByFile].sort((a, b) => b[1] - a[1]).slice(0, SLOWEST_SHOWN);
    console.log("\nSlowest test files:");
    for (const [path, seconds] of slowest) {
      console.log(`${seconds.toFixed(1).padStart(7)} s  ${sourceOf(path)}`);
    }
    if (this.#lacking.length > 0) {
      const outcome = this.#isCi ? "FAILED, because CI=true," : "Skipped";
      console.log(`\n${outcome} for lack of a program:\n${this.#lacking.join("\n")}`);
    }
    console.log(`\n${[...this.#totals].map(([name, count]) => `# ${name} ${count}`).join("\n")}`);
  }
}

function add(sums: Map<string, number>, name: string, amount: number): void {
  sums.set(name, (sums.get(name) ?? 0) + amount);
}
