import { open, stat } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { terminalText } from "@caucus/base";
import type { ByteSink } from "@caucus/cli-base";

const POLL_MS = 200;
const CHUNK_BYTES = 64 * 1_024;

export interface FollowOptions {
  readonly path: string;
  readonly sink: ByteSink;
  /** How many of the existing lines to copy first. */
  readonly lines: number;
  /**
   * Following stops when this promise resolves. Without a promise, it stops at the current end of
   * the file.
   */
  readonly stop: Promise<unknown> | undefined;
}

/**
 * Copies the last lines of a log to `sink`, then follows the log, even if the file is emptied or
 * re-created. Rejects if there is no file at the start.
 */
export async function followLog({ lines, path, sink, stop }: FollowOptions): Promise<void> {
  let at = await startOfLast(path, lines);
  let isStopped = stop === undefined;
  void stop?.then(() => {
    isStopped = true;
  });
  for (;;) {
    const size = await sizeOf(path);
    if (size < at) at = 0;
    at = await copy(path, at, sink);
    if (isStopped) return;
    await Promise.race([stop, sleep(POLL_MS)]);
  }
}

/** The last line of a log of any size, without its line end. */
export async function lastLine(path: string): Promise<string> {
  const chunks: Uint8Array[] = [];
  const sink = { write: (chunk: string | Uint8Array) => chunks.push(Buffer.from(chunk)) };
  await copy(path, await startOfLast(path, 1), sink);
  return Buffer.concat(chunks).toString("utf8").trimEnd();
}

/** 0 while the file is missing. */
async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch {
    return 0;
  }
}

async function copy(path: string, from: number, sink: ByteSink): Promise<number> {
  let at = from;
  let file: Awaited<ReturnType<typeof open>>;
  try {
    file = await open(path, "r");
  } catch {
    return at;
  }
  try {
    const chunk = new Uint8Array(CHUNK_BYTES);
    for (;;) {
      const { bytesRead } = await file.read(chunk, 0, chunk.length, at);
      if (bytesRead === 0) return at;
      sink.write(chunk.slice(0, bytesRead));
      at += bytesRead;
    }
  } finally {
    await file.close();
  }
}

const LINE_END = 10;

/** The offset at which the last `lines` lines begin. */
async function startOfLast(path: string, lines: number): Promise<number> {
  const file = await open(path, "r");
  try {
    const { size } = await file.stat();
    let at = size;
    let found = 0;
    while (at > 0) {
      const from = Math.max(0, at - CHUNK_BYTES);
      const chunk = new Uint8Array(at - from);
      await file.read(chunk, 0, chunk.length, from);
      for (let index = chunk.length - 1; index >= 0; index--) {
        // A line end at the very end of the file ends the last line; no further line begins there.
        if (chunk[index] !== LINE_END || from + index === size - 1) continue;
        found += 1;
        if (found === lines) return from + index + 1;
      }
      at = from;
    }
    return 0;
  } finally {
    await file.close();
  }
}

/** What has no line end after this many characters counts as a line. */
const LINE_MAX = 1_024 * 1_024;

/**
 * Passes on a log as one JSON object per line. A log also has plain text, such as the last words of a
 * node, which becomes `{"msg": …}`. A line is held back until it is whole.
 */
export function asJsonLines(sink: ByteSink): ByteSink {
  const decoder = new TextDecoder();
  let rest = "";
  return {
    write(chunk) {
      const lines = (rest + decoder.decode(Buffer.from(chunk), { stream: true })).split("\n");
      rest = (lines.at(-1) ?? "").length > LINE_MAX ? "" : (lines.pop() ?? "");
      for (const line of lines) {
        if (line.trim() !== "")
          sink.write(`${terminalText(isObject(line) ? line : JSON.stringify({ msg: line }))}\n`);
      }
    },
  };
}

function isObject(line: string): boolean {
  try {
    return line.startsWith("{") && JSON.parse(line) !== undefined;
  } catch {
    return false;
  }
}
