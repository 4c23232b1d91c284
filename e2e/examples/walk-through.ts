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
 * error. If a comment on the line gives an answer, the result must equal it. Returns the number of
 * lines.
 */
export async function walkThrough({ places, readme }: WalkThroughOptions): Promise<number> {
  const lines = shellLines({ places, readme }, "curl ").map(curlLine);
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

/** All shell lines that start with `beginning`, with the addresses replaced as in `places`. */
export function shellLines(
  { places, readme }: WalkThroughOptions,
  beginning: string,
): readonly string[] {
  // Replace all addresses in one pass: a port in the test may begin with a port in the README.
  const text = readFileSync(readme, "utf8").replaceAll(
    /127\.0\.0\.1:\d+/g,
    (address) => places[address] ?? address,
  );
  const blocks = [...text.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, block]) => block ?? "");
  return blocks
    .flatMap((block) => block.replaceAll("\\\n", " ").split("\n"))
    .filter((line) => line.startsWith(beginning));
}

function curlLine(line: string): CurlLine {
  const [command = "", answer] = line.split(/\s+#\s+(?=\{)/);
  return { command: command.replace(/\s+#\s.*$/, ""), answer };
}
