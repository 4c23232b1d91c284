import { relative, resolve } from "node:path";
import { run, type TestsStream } from "node:test";
import { spec } from "node:test/reporters";
import { BriefReport } from "./brief-report.ts";

const SLOWEST_SHOWN = 10;
const TOTAL = /^(tests|suites|pass|fail|cancelled|skipped|todo) (\d+)$/;
/** The reasons that `needs` of `@caucus/base/testing` gives for a skip. */
const UNMET_NEED = /^not (installed|available)/;
/** What `reportFailure` of a cluster of processes prints. */
const KEPT_LOGS = /^The logs and records of the failed test are kept in .*/gm;
/** How Node reports an error that comes after its test. It then fails the file without a cause. */
const LATE_ERROR = /generated asynchronous activity/;
const CAUSE_CHARACTERS_MAX = 400;

export interface RunOutcome {
  readonly hasPassed: boolean;
  /** The reasons for which tests were skipped, each once. */
  readonly skips: readonly string[];
}

/** Runs files with Node's own runner, and adds up what several runs find. */
export class TestReport {
  /** Only there can `.ci/run` provide all that the tests need. */
  readonly #isStrict =
    process.env["CI"] === "true" && process.platform === "linux" && process.arch === "x64";
  readonly #isVerbose: boolean;
  readonly #secondsByFile = new Map<string, number>();
  readonly #totals = new Map<string, number>();
  /** The skipped tests, by what they lack. */
  readonly #lacking = new Map<string, string[]>();
  readonly #failures: string[] = [];
  readonly #keptLogs: string[] = [];

  /** `isVerbose` lists every test, as Node's runner does. */
  constructor(isVerbose: boolean) {
    this.#isVerbose = isVerbose;
  }

  /** `execArgv` are options of Node.js for the process of each file. */
  async run(
    paths: readonly string[],
    concurrency: number,
    execArgv: readonly string[],
  ): Promise<RunOutcome> {
    const files = paths.map((path) => resolve(path));
    const unfinished = new Set(files);
    const skips = new Set<string>();
    let hasFailed = false;
    const events = run({ files, concurrency, execArgv });
    const brief = this.#isVerbose ? undefined : new BriefReport(process.stdout, files.length);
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
      if (skip) skips.add(skip === true ? "no reason given" : skip);
      if (typeof skip !== "string" || !UNMET_NEED.test(skip)) return;
      this.#lacking.set(skip, [...(this.#lacking.get(skip) ?? []), name]);
      hasFailed ||= this.#isStrict;
    });
    events.on("test:stderr", ({ message }) => {
      this.#keptLogs.push(...(message.match(KEPT_LOGS) ?? []));
    });
    events.on("test:complete", (event) => {
      // The runner also reports each file as a test. The name of that test is the file's path.
      if (unfinished.delete(resolve(event.name))) return brief?.fileEnded();
      if (event.details.type !== "suite") brief?.testEnded();
      if (event.nesting > 0) return;
      const path = relative(".", event.file ?? ".").replaceAll("\\", "/");
      add(this.#secondsByFile, path, event.details.duration_ms / 1_000);
    });
    events.on("test:diagnostic", ({ message, nesting }) => {
      if (LATE_ERROR.test(message)) this.#failures.push(message);
      const [, name, count] = TOTAL.exec(message) ?? [];
      if (nesting === 0 && name !== undefined) add(this.#totals, name, Number(count));
    });
    await (brief === undefined ? listAll(events) : brief.follow(events));
    return { hasPassed: !hasFailed && unfinished.size === 0, skips: [...skips] };
  }

  /** One line for each failure, with its cause, and one for each folder of logs that was kept. */
  get failures(): string {
    const causes = this.#failures.map(
      (text) => `FAILURE ${text.replace(/\s+/g, " ").slice(0, CAUSE_CHARACTERS_MAX)}`,
    );
    return [...causes, ...this.#keptLogs].map((line) => `${line}\n`).join("");
  }

  /** Prints the tests that were skipped or have failed, and one `# name count` line per total. */
  print(): void {
    if (this.#isVerbose) this.#printSlowest();
    if (this.#lacking.size > 0) {
      const outcome = this.#isStrict ? "FAILED, because CI=true," : "Skipped";
      console.log(`\n${outcome} for lack of something that they need:`);
    }
    for (const [reason, names] of this.#lacking) {
      console.log(`  ${reason} (${names.length} ${names.length === 1 ? "test" : "tests"})`);
      if (this.#isVerbose) for (const name of names) console.log(`    ${name}`);
    }
    process.stdout.write(this.failures);
    console.log(`\n${[...this.#totals].map(([name, count]) => `# ${name} ${count}`).join("\n")}`);
  }

  #printSlowest(): void {
    const slowest = [...this.#secondsByFile].sort((a, b) => b[1] - a[1]).slice(0, SLOWEST_SHOWN);
    console.log("\nSlowest test files:");
    for (const [path, seconds] of slowest) {
      console.log(`${seconds.toFixed(1).padStart(7)} s  ${path}`);
    }
  }
}

async function listAll(events: TestsStream): Promise<void> {
  const report = events.compose(new spec());
  for await (const text of report) process.stdout.write(text);
}

function add(sums: Map<string, number>, name: string, amount: number): void {
  sums.set(name, (sums.get(name) ?? 0) + amount);
}
