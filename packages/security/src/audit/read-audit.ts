/** Reads an audit log, whether the node or another program has rotated and compressed it. */
import { createReadStream } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { type ParsedLine, parseLine } from "./audit-line.ts";

/** Far more than any line that a node writes. */
const LINE_BYTES_MAX = 1_024 * 1_024;
/** By the byte order mark. */
const ENCODINGS: Readonly<Record<string, string>> = { fffe: "utf-16le", feff: "utf-16be" };

/** `path` and its rotated forms, such as `path.1` and `path-20260101.gz`; oldest first. */
export async function auditFilesOf(path: string): Promise<readonly string[]> {
  const own = basename(path);
  const found: { file: string; seq: number }[] = [];
  for (const name of await readdir(dirname(path))) {
    if (!name.startsWith(own) || !/^([.-]\d+)*(\.gz)?$/.test(name.slice(own.length))) continue;
    const file = join(dirname(path), name);
    if ((await stat(file)).isFile()) found.push({ file, seq: await firstSeqOf(file) });
  }
  return found.sort((one, other) => one.seq - other.seq).map(({ file }) => file);
}

async function firstSeqOf(file: string): Promise<number> {
  for await (const text of linesOf(file)) {
    const line = parseLine(text);
    if (line !== undefined) return line.seq;
  }
  return Number.MAX_SAFE_INTEGER;
}

/** The last whole line of the log at `path`, if it has any. */
export async function lastAuditLine(path: string): Promise<ParsedLine | undefined> {
  for (const file of (await auditFilesOf(path)).toReversed()) {
    const start = isCompressed(file) ? 0 : Math.max(0, (await stat(file)).size - LINE_BYTES_MAX);
    let last: ParsedLine | undefined;
    for await (const text of linesOf(file, start)) last = parseLine(text) ?? last;
    if (last !== undefined) return last;
  }
  return undefined;
}

/** A damaged archive ends with a line that says so. */
export async function* linesOf(file: string, start = 0): AsyncGenerator<string> {
  const bytes = createReadStream(file, { start });
  const stream = isCompressed(file) ? pipeline(bytes, createGunzip(), () => {}) : bytes;
  let rest = "";
  // Unlike `decodeLines`, this goes on after damage. It reads a copy that Windows has saved, too.
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  try {
    for await (const chunk of stream) {
      decoder ??= new TextDecoder(ENCODINGS[chunk.toString("hex", 0, 2)] ?? "utf-8");
      const lines = `${rest}${decoder.decode(chunk, { stream: true })}`.split(/\r?\n/);
      rest = (lines.pop() ?? "").slice(0, LINE_BYTES_MAX);
      yield* lines;
    }
    rest += decoder?.decode() ?? "";
  } catch (thrown) {
    if (!(thrown as NodeJS.ErrnoException).code?.startsWith("Z_")) throw thrown;
    rest = "damaged";
  }
  if (rest !== "") yield rest;
}

function isCompressed(file: string): boolean {
  return file.endsWith(".gz");
}
