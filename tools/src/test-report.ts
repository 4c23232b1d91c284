import { relative, resolve } from "node:path";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { withSourcePositions } from "./source-positions.ts";
import { sourceOf } from "./test-files.ts";

const SLOWEST_SHOWN = 10;
const TOTAL = /^(tests|suites|pass|fail|cancelled|skipped|todo) (\d+)$/;
/** The reason that `needs` of `@caucus/base/testing/internal` gives for a skip. */
const NOT_INSTALLED = /^not installed/;
/** How Node reports an error that comes after its test. It then fails the file without a cause. */
const LATE_ERROR = /generated asynchronous activity/;
const CAUSE_CHARACTERS_MAX = 400;

/** Runs files with Node's own runner, prints what it prints, and adds up what several runs find. */
export class TestReport {
  readonly #isCi = process.env["CI"] === "true";
  readonly #secondsByFile = new Map<string, number>();
  readonly #totals = new Map<string, number>();
  readonly #lacking: string[] = [];
  readonly #failures: string[] = [];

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
    // The events of one file come together, also if several files run at once.
    let lastTest = "";
    events.on("test:dequeue", ({ name }) => {
      if (!files.includes(resolve(name))) lastTest = name;
    });
    events.on("test:fail", ({ details: { error }, name, todo }) => {
      if (todo !== undefined) return;
      hasFailed = true;
      const { exitCode, signal } = error as { exitCode?: number | null; signal?: string | null };
      const end = signal ?? exitCode;
      const cause = end
        ? `its process ended with ${end}; the last test to begin was "${lastTest}"`
        : error.message;
      this.#failures.push(`${name}: ${cause}`);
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
      if (LATE_ERROR.test(message)) this.#failures.push(message);
      const [, name, count] = TOTAL.exec(message) ?? [];
      if (nesting === 0 && name !== undefined) add(this.#totals, name, Number(count));
    });
    const report = events.compose<NodeJS.ReadWriteStream>(new spec());
    for await (const text of report) process.stdout.write(withSourcePositions(String(text)));
    return !hasFailed && unfinished.size === 0;
  }

  /** One line for each failure, with its cause. */
  get failures(): string {
    return this.#failures
      .map((text) => `FAILURE ${text.replace(/\s+/g, " ").slice(0, CAUSE_CHARACTERS_MAX)}\n`)
      .join("");
  }

  /** Prints the slowest files, the tests that failed or lack a program, and one `# name count` line per total. */
  print(): void {
    const slowest = [...this.#secondsByFile].sort((a, b) => b[1] - a[1]).slice(0, SLOWEST_SHOWN);
    console.log("\nSlowest test files:");
    for (const [path, seconds] of slowest) {
      console.log(`${seconds.toFixed(1).padStart(7)} s  ${sourceOf(path)}`);
    }
    process.stdout.write(this.failures);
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
