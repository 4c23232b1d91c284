import { randomBytes } from "node:crypto";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { join } from "node:path";

/**
 * A database can't be read from a stream, because its pages are in no order. The file has secrets, so it
 * loses its name at once, and ends with the process.
 */
export async function spool(bytes: AsyncIterable<Uint8Array>, folder: string): Promise<FileHandle> {
  const path = join(folder, `.caucus-${randomBytes(8).toString("hex")}`);
  const file = await open(path, "wx+", 0o600);
  try {
    await unlink(path);
    for await (const piece of bytes) await file.appendFile(piece);
    return file;
  } catch (thrown) {
    await file.close();
    throw thrown;
  }
}
