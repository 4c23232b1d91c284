/** Runs the shell lines in the README of an example as they are written. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { eventually } from "@caucus/base/testing";

const run = promisify(execFile);

/** How long a local read may lag behind. */
const BEHIND_LIMIT_MS = 10_000;

export interface WalkThroughOptions {
  readonly readme: string | URL;
  /** Maps addresses in the README to those in the test. */
  readonly places: Readonly<Record<string, string>>;
}

/**
 * Runs every line that begins with `curl` in a shell block. Each must return JSON and no HTTP
 * error. If a block of JSON follows, it has the answer to each of those lines, and the result must
 * equal it. Returns the number of lines.
 */
export async function walkThrough({ places, readme }: WalkThroughOptions): Promise<number> {
  const lines = blocksOf({ places, readme }).flatMap(curlLines);
  for (const { answer, command: line } of lines) {
    await eventually(
      line,
      async () => {
        const { stdout } = await run("sh", ["-c", line.replace(/^curl /, "curl -sSf ")]);
        if (answer === undefined) JSON.parse(stdout);
        else assert.deepEqual(JSON.parse(stdout), JSON.parse(answer), line);
      },
      BEHIND_LIMIT_MS,
    );
  }
  return lines.length;
}

interface CurlLine {
  readonly command: string;
  readonly answer: string | undefined;
}

interface ShellBlock {
  readonly lines: readonly string[];
  /** The lines of the block of JSON that follows, if one does. */
  readonly answers: readonly string[] | undefined;
}

/** All shell lines that start with `beginning`, with the addresses replaced as in `places`. */
export function shellLines(options: WalkThroughOptions, beginning: string): readonly string[] {
  return blocksOf(options).flatMap(({ lines }) =>
    lines.filter((line) => line.startsWith(beginning)),
  );
}

function blocksOf({ places, readme }: WalkThroughOptions): readonly ShellBlock[] {
  // Replace all addresses in one pass: a port in the test may begin with a port in the README.
  const text = readFileSync(readme, "utf8").replaceAll(
    /127\.0\.0\.1:\d+/g,
    (address) => places[address] ?? address,
  );
  return [...text.matchAll(/^```sh\n(.*?)^```$(?:\s+```json\n(.*?)\n```$)?/gms)].map(
    ([, block = "", answers]) => ({
      lines: block.replaceAll("\\\n", " ").split("\n"),
      answers: answers?.split("\n"),
    }),
  );
}

function curlLines({ answers, lines }: ShellBlock): CurlLine[] {
  const commands = lines.filter((line) => line.startsWith("curl "));
  if (answers !== undefined) assert.equal(answers.length, commands.length, commands.join("\n"));
  return commands.map((command, index) => ({ command, answer: answers?.[index] }));
}
