import type { TimeSlices } from "@caucus/node";
import type { AnswerMemory } from "@caucus/server/internal";
import { invalid } from "@caucus/server/internal/http";

const PIECE_LENGTH = 64 * 1_024;
const BODY_BYTES_MAX = 128 * 1_024 * 1_024;
/** An answer that takes longer is not small, even if a filter leaves little of it. */
const SMALL_MS_MAX = 4;

/**
 * Writes a text in steps, the first of them at once. Its parts may be empty. Resolves with undefined if
 * it is beyond the scope of `memory`.
 */
export async function writePieces(
  texts: Iterable<string>,
  memory: AnswerMemory,
  slices: TimeSlices,
): Promise<Uint8Array[] | undefined> {
  const { pageBytes, scope } = memory;
  const parts = texts[Symbol.iterator]();
  const bytesMax = scope === "slot" ? BODY_BYTES_MAX : pageBytes;
  const pieces: Uint8Array[] = [];
  let [text, bytes] = ["", 0];
  const step = (): boolean => {
    const untilMs = performance.now() + (scope === "small" ? SMALL_MS_MAX : slices.bulkMs);
    for (;;) {
      const { done = false, value } = parts.next();
      if (!done) text += value;
      if (done || text.length >= Math.min(PIECE_LENGTH, bytesMax)) {
        const piece = Buffer.from(text);
        pieces.push(piece);
        bytes += piece.length;
        text = "";
      }
      if (done || bytes > bytesMax || performance.now() > untilMs) return done;
    }
  };
  for (let isDone = step(); !isDone; isDone = await slices.call("long", step)) {
    if (bytes > BODY_BYTES_MAX)
      throw invalid(`the answer would have more than ${BODY_BYTES_MAX} bytes; use a filter`);
    if (scope === "small" || bytes > bytesMax) return undefined;
    await memory.grow(bytes);
  }
  return pieces;
}
