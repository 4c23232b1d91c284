/** Reads the small files that commands and nodes parse. Errors continue the file's name and a colon. */
import { closeSync, existsSync, openSync, readSync, statSync } from "node:fs";
import { join } from "node:path";
import { CaucusError, decodeText } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import { systemCode } from "../command/exit-codes.ts";

/** Enough for a bundle of all public CAs. */
export const TEXT_FILE_BYTES_MAX: number = 1024 * 1024;

/** Also reads a pipe, as in `<(…)`. Throws CaucusError `invalid_argument`, or the system's error. */
export function readTextFile(path: string): string {
  if (statSync(path).isCharacterDevice())
    throw new CaucusError("invalid_argument", "it is a device");
  const bytes = Buffer.allocUnsafe(TEXT_FILE_BYTES_MAX + 1);
  const file = openSync(path, "r");
  try {
    for (let length = 0; length < bytes.length; ) {
      const count = readSync(file, bytes, length, bytes.length - length, null);
      if (count === 0) return decodeText(bytes.subarray(0, length));
      length += count;
    }
  } finally {
    closeSync(file);
  }
  throw new CaucusError("invalid_argument", `it must have at most ${TEXT_FILE_BYTES_MAX} bytes`);
}

/** The file that `--secret-file` means. A container sees a replaced file only if its folder is mounted. */
export function secretFileAt(path: string): string {
  const inside = join(path, "secret");
  return existsSync(inside) ? inside : path;
}

/** Why a file could not be read, in words. */
export function readFailureText(thrown: unknown): string {
  const code = systemCode(thrown);
  switch (code) {
    case "ENOENT":
    case "ENOTDIR":
      return "it does not exist";
    case "EACCES":
    case "EPERM":
      return withDenial("this user is not allowed to read it", thrown);
    default:
      return code ?? CaucusError.from(thrown).message;
  }
}
