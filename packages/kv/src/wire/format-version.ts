import { type ByteReader, DecodeError } from "@caucus/base";

/**
 * Thrown for bytes that a newer version of this program wrote. If they are committed, they can't be
 * skipped, so the node must stop.
 */
export class NewerFormatError extends DecodeError {
  readonly found: number;
  readonly newest: number;

  constructor(format: string, found: number, newest: number) {
    super(
      `${format} has format version ${found}, but this build of Caucus knows only versions up to ${newest}`,
    );
    this.found = found;
    this.newest = newest;
  }
}

/**
 * Reads the version byte that starts every format. Throws DecodeError unless it is 1 to `newest`.
 */
export function readFormatVersion(reader: ByteReader, format: string, newest: number): number {
  const found = reader.u8();
  if (found > newest) throw new NewerFormatError(format, found, newest);
  if (found === 0) throw new DecodeError(`${format} has format version 0, but versions start at 1`);
  return found;
}
