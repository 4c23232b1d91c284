import assert from "node:assert/strict";
import { Readable } from "node:stream";
import type { Environment } from "@caucus/cli-base";
import { COMMANDS } from "../src/commands.ts";
import { runCaucus } from "../src/run-caucus.ts";

export interface Ran {
  readonly code: number;
  /** Standard output as text; `bytes` is the same, undecoded. */
  readonly out: string;
  readonly bytes: Uint8Array;
  readonly err: string;
}

export interface RunOptions {
  /** Default: reading standard input fails the test. */
  readonly stdin?: Uint8Array | "terminal";
  readonly environment?: Environment;
  /** Whether standard output is a terminal. */
  readonly isTTY?: boolean;
}

/** Runs `caucus` in this process. */
export async function runCommand(
  argv: readonly string[],
  { environment = {}, isTTY = false, stdin }: RunOptions = {},
): Promise<Ran> {
  const out: Uint8Array[] = [];
  let err = "";
  const code = await runCaucus(argv, COMMANDS, {
    stdout: {
      isTTY,
      write(chunk, done) {
        out.push(Buffer.from(chunk as string));
        done?.();
      },
    },
    stderr: { write: (text) => (err += text) },
    stdin: () => {
      if (stdin === undefined) return assert.fail("nobody reads");
      const source = Readable.from(stdin === "terminal" ? [] : [stdin]);
      return Object.assign(source, { isTTY: stdin === "terminal" });
    },
    environment,
  });
  const bytes = Buffer.concat(out);
  return { code, out: bytes.toString("utf8"), bytes, err };
}
