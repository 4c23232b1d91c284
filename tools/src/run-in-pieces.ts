import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { sourceOf } from "./test-files.ts";

interface Piece {
  readonly minutes: number;
  readonly scale: number;
  readonly jobs: number;
}

type Outcomes = Record<string, "passed" | "failed">;

/**
 * Runs those of `files` that have not passed in an earlier piece, and begins none after `minutes`.
 * Once all have passed, the next piece starts over. Returns whether all that it ran have passed.
 */
export async function runInPieces(
  files: readonly string[],
  { jobs, minutes, scale }: Piece,
  run: (file: string) => Promise<boolean>,
): Promise<boolean> {
  const record = `node_modules/.cache/caucus-tests/long-at-${scale}.json`;
  const outcomes = (existsSync(record) ? JSON.parse(readFileSync(record, "utf8")) : {}) as Outcomes;
  const having = (outcome?: string): string[] => files.filter((file) => outcomes[file] === outcome);
  if (having("passed").length === files.length) for (const file of files) delete outcomes[file];
  // Those that have failed come last, or one of them could use up every piece.
  const waiting = [...having(undefined), ...having("failed")];
  const endMs = performance.now() + minutes * 60_000;
  let hasFailed = false;
  const work = async (): Promise<void> => {
    for (let file = waiting.shift(); file !== undefined; file = waiting.shift()) {
      const hasPassed = await run(file);
      hasFailed ||= !hasPassed;
      outcomes[file] = hasPassed ? "passed" : "failed";
      mkdirSync(dirname(record), { recursive: true });
      writeFileSync(record, JSON.stringify(outcomes, undefined, 1));
      if (performance.now() >= endMs) return;
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  const left = [...having(undefined), ...having("failed")];
  const next = left.length > 0 ? "goes on with:" : "starts over.";
  const passed = `${files.length - left.length} of ${files.length} files have passed at scale ${scale}`;
  console.log(`\n${passed}. The next run with --minutes ${next}`);
  for (const file of left) console.log(`  ${sourceOf(file)}${file in outcomes ? " (failed)" : ""}`);
  return !hasFailed;
}
