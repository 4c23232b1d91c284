/** The file is opened for each batch of lines, so another program may rename it at any time. */
import { type FileHandle, open, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { AuditLimits } from "./audit-config.ts";

const SEQ_DIGITS = 16;

/**
 * Resolves once the lines are on the disk. A full disk may take only some of them, so `taken` is told
 * how many, even if this rejects.
 */
export async function appendLines(
  path: string,
  lines: readonly string[],
  taken: (count: number) => void,
): Promise<void> {
  const file = await open(path, "a+", 0o600);
  try {
    const { size } = await file.stat();
    if (size === 0) await syncDirectory(dirname(path));
    else if (!(await endsLine(file, size))) await file.write("\n");
    const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(""));
    const { bytesWritten } = await file.write(bytes);
    if (bytesWritten < bytes.length) {
      // A line that lacks only its line break is whole.
      taken(bytes.toString("latin1", 0, bytesWritten + 1).split("\n").length - 1);
      throw new Error("the disk is full");
    }
    taken(lines.length);
    await file.datasync();
  } finally {
    await file.close();
  }
}

async function endsLine(file: FileHandle, size: number): Promise<boolean> {
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, size - 1);
  return buffer.toString() === "\n";
}

/** Not every system can. */
async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path).catch(() => undefined);
  await directory?.sync().catch(() => {});
  await directory?.close();
}

/**
 * Renames a full or old file after its last line, and deletes the oldest of such files. Resolves with
 * the number of the last line that was deleted, if any.
 */
export async function rotateIfDue(
  path: string,
  lastSeq: number,
  limits: AuditLimits,
): Promise<number | undefined> {
  const { birthtimeMs = 0, size = 0 } = (await stat(path).catch(() => undefined)) ?? {};
  const isOld = birthtimeMs > 0 && Date.now() - birthtimeMs >= limits.auditFileAgeMsMax;
  if (size === 0 || (size < limits.auditFileBytesMax && !isOld)) return undefined;
  const nameFor = (seq: number): string =>
    `${basename(path)}.${String(seq).padStart(SEQ_DIGITS, "0")}`;
  const seqOf = (name: string): number => Number(name.slice(-SEQ_DIGITS));
  const directory = dirname(path);
  const rotated = (await readdir(directory)).filter((name) => name === nameFor(seqOf(name)));
  // The file has only a torn line, and must not replace the one before it.
  if (rotated.includes(nameFor(lastSeq))) return undefined;
  await rename(path, join(directory, nameFor(lastSeq)));
  const surplus = [
    ...rotated.filter((name) => seqOf(name) < lastSeq).sort(),
    nameFor(lastSeq),
  ].slice(0, -limits.auditFilesMax);
  for (const name of surplus) await rm(join(directory, name));
  return surplus.map(seqOf).at(-1);
}
