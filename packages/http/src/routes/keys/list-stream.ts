import { Readable } from "node:stream";
import type { LongResponse, RequestContext } from "@caucus/server/internal";
import { problemOfThrown } from "@caucus/server/internal/http";

export const NDJSON_TYPE = "application/x-ndjson";

/** Lines are sent in parts of about this size. */
const PART_BYTES = 64 * 1024;
const NEWLINE = 0x0a;

/**
 * H43: streams a list, one record per line. If it can't be completed, the last line says why:
 * `{"error": …}`.
 */
export function streamOfLines(context: RequestContext, response: LongResponse): Readable {
  let parts: AsyncGenerator<Uint8Array> | undefined = response.parts(wholeLines);
  const end = (lastLine: string): void => {
    if (parts === undefined) return;
    parts = undefined;
    if (lastLine !== "") body.push(lastLine);
    body.push(null);
  };
  const fail = (thrown: unknown): void =>
    end(`${JSON.stringify({ error: problemOfThrown(thrown, 0) })}\n`);
  const body = new Readable({
    highWaterMark: 1,
    read() {
      parts?.next().then(({ done, value }) => {
        if (done === true) end("");
        else if (parts !== undefined) body.push(value);
      }, fail);
    },
  });
  context.deadlineMs = Number.POSITIVE_INFINITY;
  context.onRevoked(fail);
  return body;
}

/** An error can follow any part, so each ends with a line. */
function* wholeLines({ buffer, byteOffset, length }: Uint8Array): Generator<Uint8Array> {
  const page = Buffer.from(buffer, byteOffset, length);
  for (let start = 0, end = 0; start < length; start = end) {
    end = page.indexOf(NEWLINE, start + PART_BYTES) + 1 || length;
    yield page.subarray(start, end);
  }
}
