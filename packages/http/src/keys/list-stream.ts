import { Readable } from "node:stream";
import type { ListEntryBody } from "@caucus/api";
import type { KeyEntry } from "@caucus/node";
import { problemOfThrown } from "../errors/problem.ts";

export const NDJSON_TYPE = "application/x-ndjson";

/** Lines are sent in pieces of about this size, in characters. */
const PIECE_LENGTH = 64 * 1024;

/**
 * H43: streams a list, one record per line. The next page is read once the client has taken the last
 * one. If the list can't be completed, the last line says why: `{"error": …}`.
 */
export function streamOfPages(
  pages: AsyncIterable<readonly KeyEntry[]>,
  bodyOf: (entry: KeyEntry) => ListEntryBody,
): Readable {
  return Readable.from(piecesOf(pages, bodyOf), { objectMode: false, highWaterMark: 1 });
}

async function* piecesOf(
  pages: AsyncIterable<readonly KeyEntry[]>,
  bodyOf: (entry: KeyEntry) => ListEntryBody,
): AsyncGenerator<string> {
  let piece = "";
  try {
    for await (const entries of pages) {
      for (const entry of entries) {
        piece += `${JSON.stringify(bodyOf(entry))}\n`;
        if (piece.length < PIECE_LENGTH) continue;
        yield piece;
        piece = "";
      }
    }
  } catch (thrown) {
    piece += `${JSON.stringify({ error: problemOfThrown(thrown, 0) })}\n`;
  }
  if (piece !== "") yield piece;
}
