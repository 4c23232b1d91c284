import { Readable } from "node:stream";
import type { ListEntryBody } from "@caucus/api";
import type { KeyEntry } from "@caucus/node";
import { problemOfThrown } from "@caucus/server/internal/http";

export const NDJSON_TYPE = "application/x-ndjson";

/** Lines are sent in pieces of about this size, in characters. */
const PIECE_LENGTH = 64 * 1024;

export interface ListStream {
  readonly body: Readable;
  /** Ends the list after the lines that are on their way, with this error as its last line. */
  fail(thrown: unknown): void;
}

/**
 * H43: streams a list, one record per line. The next page is read once the client has taken the last
 * one. If the list can't be completed, the last line says why: `{"error": …}`. `ended` is called when
 * no further page will be read, perhaps more than once.
 */
export function streamOfPages(
  pages: AsyncIterable<readonly KeyEntry[]>,
  bodyOf: (entry: KeyEntry) => ListEntryBody,
  ended: () => void,
): ListStream {
  let pieces: AsyncGenerator<string> | undefined = piecesOf(pages, bodyOf);
  const end = (lastLine: string): void => {
    if (pieces === undefined) return;
    pieces = undefined;
    ended();
    if (lastLine !== "") body.push(lastLine);
    body.push(null);
  };
  const fail = (thrown: unknown): void => end(errorLine(thrown));
  const body = new Readable({
    highWaterMark: 1,
    read() {
      pieces?.next().then(({ done, value }) => {
        if (done === true) end("");
        else if (pieces !== undefined) body.push(value);
      }, fail);
    },
  });
  body.once("close", ended);
  return { body, fail };
}

function errorLine(thrown: unknown): string {
  return `${JSON.stringify({ error: problemOfThrown(thrown, 0) })}\n`;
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
    piece += errorLine(thrown);
  }
  if (piece !== "") yield piece;
}
