import type { Scheduler } from "@caucus/base";
import type { ResponseMemory } from "@caucus/server";
import { invalid } from "@caucus/server/http";

const PIECE_LENGTH = 64 * 1_024;
const BODY_BYTES_MAX = 128 * 1_024 * 1_024;
/** The first step has this long, so that a small response needs no other. */
const FIRST_STEP_MS = 4;

/** Writes a text in steps, the first of them at once. Its parts may be empty. */
export async function writePieces(
  texts: Iterable<string>,
  memory: ResponseMemory,
  slices: Scheduler,
): Promise<Uint8Array[]> {
  const parts = texts[Symbol.iterator]();
  const pieces: Uint8Array[] = [];
  let [text, bytes] = ["", 0];
  const step = (timeMs: number): boolean => {
    const untilMs = performance.now() + timeMs;
    for (;;) {
      const { done = false, value } = parts.next();
      if (!done) text += value;
      if (done || text.length >= PIECE_LENGTH) {
        const piece = Buffer.from(text);
        pieces.push(piece);
        bytes += piece.length;
        text = "";
      }
      if (done || performance.now() > untilMs) return done;
    }
  };
  for (
    let isDone = step(FIRST_STEP_MS);
    !isDone;
    isDone = await slices.call("long", () => step(slices.bulkMs))
  ) {
    if (bytes > BODY_BYTES_MAX)
      throw invalid(`the answer would have more than ${BODY_BYTES_MAX} bytes; use a filter`);
    memory.require(bytes);
  }
  return pieces;
}
