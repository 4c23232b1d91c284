import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { TestPart } from "./test-parts.ts";
import type { RunOutcome } from "./test-report.ts";

interface FileRecord extends RunOutcome {
  readonly commit: string;
}

/** `skipped` is a file in which no test has failed, and at least one was skipped. */
const STATES = ["passed", "failed", "skipped", "not run"] as const;
type State = (typeof STATES)[number];

/** Beyond this, the files of a part that have not run are only counted. */
const UNRUN_LISTED_MAX = 20;

/**
 * A run that can stop after any file. The next one with the same name goes on with the files that
 * have not run or have failed, and starts over once there are none.
 */
export class Pieces {
  readonly #path: string;
  readonly #parts: readonly TestPart[];
  readonly #commit: string;
  readonly #endMs: number;
  readonly #records: Record<string, FileRecord>;
  #isOver = false;

  /** No file begins after `minutes`. */
  constructor(name: string, parts: readonly TestPart[], commit: string, minutes: number) {
    this.#path = `node_modules/.cache/caucus-tests/${name}.json`;
    this.#parts = parts;
    this.#commit = commit;
    this.#endMs = performance.now() + minutes * 60_000;
    this.#records = existsSync(this.#path) ? JSON.parse(readFileSync(this.#path, "utf8")) : {};
    if (this.waiting().length > 0) return;
    for (const part of parts)
      for (const file of part.files) delete this.#records[keyOf(part, file)];
  }

  /** What is left. Files that have failed come last, or one of them could use up every piece. */
  waiting(): readonly TestPart[] {
    return (["not run", "failed"] as const)
      .flatMap((state) => this.#parts.map((part) => ({ ...part, files: this.#in(state, part) })))
      .filter(({ files }) => files.length > 0);
  }

  /** Returns whether all files that there was time for have passed. */
  async run(
    part: TestPart,
    jobs: number,
    runFile: (file: string) => Promise<RunOutcome>,
  ): Promise<boolean> {
    const waiting = [...part.files];
    let hasPassed = true;
    const work = async (): Promise<void> => {
      for (
        let file = waiting.shift();
        file !== undefined && !this.#isOver;
        file = waiting.shift()
      ) {
        const outcome = await runFile(file);
        hasPassed &&= outcome.hasPassed;
        this.#records[keyOf(part, file)] = { ...outcome, commit: this.#commit };
        mkdirSync(dirname(this.#path), { recursive: true });
        writeFileSync(this.#path, JSON.stringify(this.#records, undefined, 1));
        this.#isOver = performance.now() >= this.#endMs;
      }
    };
    await Promise.all(Array.from({ length: jobs }, work));
    return hasPassed;
  }

  /** A table of the files of all pieces so far, and a line for each that has not simply passed. */
  summary(): string {
    const row = (name: string, numbers: readonly (string | number)[], commits: string): string =>
      `${name.padEnd(12)}${numbers.map((cell) => String(cell).padStart(9)).join("")}  ${commits}`;
    const rows = this.#parts.map((part) => {
      const commits = part.files.flatMap((file) => this.#records[keyOf(part, file)]?.commit ?? []);
      const counts = STATES.map((state) => this.#in(state, part).length);
      return row(part.name, [part.scale, ...counts], [...new Set(commits)].join(", ")).trimEnd();
    });
    const next =
      this.waiting().length > 0
        ? `The same command goes on with what has not run or has failed. To start over, delete ${this.#path}.`
        : "Nothing is left, so the same command starts over.";
    const notes = this.#parts.flatMap((part) => this.#notesOf(part));
    return ["", row("files of", ["scale", ...STATES], "on"), ...rows, "", ...notes, next].join(
      "\n",
    );
  }

  #notesOf(part: TestPart): string[] {
    const unrun = this.#in("not run", part);
    const ended = (["failed", "skipped"] as const).flatMap((state) =>
      this.#in(state, part).map((file) => {
        const { commit, skips } = this.#records[keyOf(part, file)] as FileRecord;
        const reasons = skips.length > 0 ? ` (${skips.join("; ")})` : "";
        return `${state}: ${file} on ${commit}${reasons}`;
      }),
    );
    if (unrun.length > UNRUN_LISTED_MAX)
      return [`not run: ${unrun.length} files of "${part.name}"`, ...ended];
    return [...unrun.map((file) => `not run: ${file}`), ...ended];
  }

  #in(state: State, part: TestPart): string[] {
    return part.files.filter((file) => stateOf(this.#records[keyOf(part, file)]) === state);
  }
}

function keyOf({ scale }: TestPart, file: string): string {
  return `${file} at ${scale}`;
}

function stateOf(record: FileRecord | undefined): State {
  if (record === undefined) return "not run";
  if (!record.hasPassed) return "failed";
  return record.skips.length > 0 ? "skipped" : "passed";
}
