/** Output that holds a secret, which a shell may have redirected to a file. */
import { constants, fstatSync, fsyncSync, readFileSync } from "node:fs";
import { decodeText } from "@caucus/base";
import { isPrivate, makeDurable, makePrivate } from "@caucus/base/private-files";
import type { ByteSink } from "../command/command.ts";
import { ExitError, isDiskFull, systemCode } from "../command/exit-codes.ts";

/** Resolves when the whole chunk has been taken. Rejects with {@link ExitError}. */
export type WriteOutput = (chunk: string | Uint8Array) => Promise<void>;

/**
 * If standard output is a file, sees that it is private before `work` begins, so that a refusal costs no
 * token or invitation, and puts it on the disk afterwards. `work` prints with `write`.
 */
export async function withPrivateOutput<Result>(
  stdout: ByteSink,
  work: (write: WriteOutput) => Promise<Result>,
): Promise<Result> {
  const { file } = stdout;
  if (file === undefined) return withDurableOutput(stdout, work);
  makePrivateIfNew(file);
  if (isPrivate(file)) return withDurableOutput(stdout, work);
  throw new ExitError(
    "usage",
    "the output is confidential, but other users may be able to reach its file, and only an empty file of this user is made private; redirect it to a new file after umask 077",
  );
}

/** The same for a report that can do without its secrets, and may go to a log. `work` learns whether it must. */
export function withReportOutput<Result>(
  stdout: ByteSink,
  work: (isOpenToOthers: boolean) => Promise<Result>,
): Promise<Result> {
  const { file } = stdout;
  // A log is empty after its rotation.
  if (file !== undefined && !isAppendedTo(file)) makePrivateIfNew(file);
  return withDurableOutput(stdout, () => work(file !== undefined && !isPrivate(file)));
}

/** Others may depend on the mode of any other file. */
function makePrivateIfNew(file: number): void {
  const { size, uid } = fstatSync(file);
  if (size === 0 && uid === process.geteuid?.()) makePrivate(file);
}

/** Only Linux tells. */
function isAppendedTo(file: number): boolean {
  try {
    const flags = /^flags:\s*(\d+)/m.exec(decodeText(readFileSync(`/proc/self/fdinfo/${file}`)));
    return (Number.parseInt(flags?.[1] ?? "0", 8) & constants.O_APPEND) !== 0;
  } catch {
    return false;
  }
}

async function withDurableOutput<Result>(
  stdout: ByteSink,
  work: (write: WriteOutput) => Promise<Result>,
): Promise<Result> {
  const { file } = stdout;
  const result = await work(async (chunk) => {
    const failure = await new Promise((resolve) => stdout.write(chunk, resolve));
    if (failure) unwritten(failure);
  });
  if (file !== undefined)
    await makeDurable(`/proc/self/fd/${file}`, async () => fsyncSync(file)).catch(unwritten);
  return result;
}

function unwritten(thrown: unknown): never {
  const exit = isDiskFull(thrown) ? "diskFull" : "failure";
  throw new ExitError(exit, `the output can't be written (${systemCode(thrown)})`, thrown);
}
