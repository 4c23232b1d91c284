/** Output that holds a secret, which a shell may have redirected to a file. */
import { fsyncSync } from "node:fs";
import { makeDurable, makePrivate } from "@caucus/base/private-files";
import type { ByteSink } from "../command/command.ts";
import { ExitError, isDiskFull, systemCode } from "../command/exit-codes.ts";

/** Resolves when the whole chunk has been taken. Rejects with {@link ExitError}. */
export type WriteOutput = (chunk: string | Uint8Array) => Promise<void>;

/**
 * If standard output is a file, makes it private before `work` begins, so that a refusal costs no
 * token or invitation, and puts it on the disk afterwards. `work` prints with `write`.
 */
export async function withPrivateOutput<Result>(
  stdout: ByteSink,
  work: (write: WriteOutput) => Promise<Result>,
): Promise<Result> {
  const { file } = stdout;
  if (file !== undefined && !makePrivate(file))
    throw new ExitError(
      "usage",
      "the output is confidential, but every user of this machine can use its file, and this process can't change that; run umask 077 before the file is created, or pass the output through a pipe, as in | cat > FILE",
    );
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
