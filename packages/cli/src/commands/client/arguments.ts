/** Positional arguments that several commands have. */
import { fstatSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { CaucusError, isInRange } from "@caucus/base";
import { type ByteSource, ExitError } from "@caucus/cli-base";
import { VALUE_BYTES_MAX } from "@caucus/client";

export const KEY = { name: "KEY", doc: "1 to 3,900 bytes of UTF-8." } as const;

export function missingKey(key: string, revision?: number): CaucusError {
  const what = revision === undefined ? "does not exist" : `did not exist at revision ${revision}`;
  return new CaucusError("not_found", `the key ${JSON.stringify(key)} ${what}`);
}

export function integerArgument(name: string, text: string): number {
  if (/^\d+$/.test(text) && isInRange({}, Number(text))) return Number(text);
  throw new ExitError("usage", `${name} must be a positive integer, not ${JSON.stringify(text)}`);
}

/** The argument `name`, which can also come from a file or from standard input. */
export async function givenValue(
  name: string,
  file: string | undefined,
  value: string | undefined,
  stdin: () => ByteSource,
): Promise<string | Uint8Array> {
  if (file !== undefined) {
    if (value !== undefined) {
      throw new ExitError("usage", `use either ${name} or --file, not both`);
    }
    return await readValueFile(file);
  }
  if (value !== undefined && value !== "-") return value;
  const source = stdin();
  if (value === undefined && source.isTTY === true) {
    const ways =
      "pass it as an argument, with --file PATH or on standard input, or use - to type it";
    throw new ExitError("usage", `${name} is missing; ${ways}`);
  }
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of source) {
    chunks.push(chunk);
    length += chunk.length;
    // The value is already too long, so there is no need to read the rest.
    if (length > VALUE_BYTES_MAX) throw tooLong("standard input");
  }
  const doubt = value === undefined ? doubtAbout(source, length) : undefined;
  if (doubt !== undefined) throw new ExitError("usage", `${name} is missing, and ${doubt}`);
  return Buffer.concat(chunks);
}

/** A variable that is not set leaves the argument out, and standard input is then whatever it happens to be. */
function doubtAbout({ fd }: ByteSource, length: number): string | undefined {
  if (length === 0) return 'standard input is empty; for an empty value, pass "" or -';
  const file = fd === undefined ? undefined : fstatSync(fd);
  // The files of /sys have no blocks, and a size that means nothing.
  if (!file?.isFile() || file.blocks === 0 || length >= file.size) return undefined;
  return "standard input is the rest of a file that something else was reading, such as a loop; put variables in quotes, or pass - to take that rest";
}

async function readValueFile(file: string): Promise<Uint8Array> {
  try {
    const bytes = await readFile(file);
    if (bytes.length > VALUE_BYTES_MAX) throw tooLong(file);
    return bytes;
  } catch (thrown) {
    if (thrown instanceof ExitError) throw thrown;
    const reason = thrown instanceof Error ? thrown.message : String(thrown);
    throw new ExitError("usage", `--file ${JSON.stringify(file)} can't be read: ${reason}`);
  }
}

function tooLong(what: string): ExitError {
  return new ExitError(
    "usage",
    `${what} is too long: a value must have at most ${VALUE_BYTES_MAX} bytes`,
  );
}
