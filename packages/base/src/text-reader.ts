/**
 * The one reader of text that people save: UTF-8, with or without a byte order mark, and UTF-16
 * with one. Anything else is refused with CaucusError `invalid_argument`, whose message continues
 * the name of the input and a colon. It never shows the content, which may be a secret.
 */
import { CaucusError } from "./caucus-error.ts";
import { otherThanText, SIGNATURE_BYTES } from "./file-signatures.ts";
import { peek } from "./peek.ts";
import { textCodecs } from "./text-codecs.ts";

const NO_TEXT =
  "it must be text in UTF-8, but has zero bytes; it may be compressed, encrypted, in DER instead of PEM, or in UTF-32, or UTF-16 without a byte order mark";

/** The text of a whole file, without its mark. Line ends stay as they are, unless all are a bare CR. */
export function decodeText(bytes: Uint8Array): string {
  const read = lineReader(bytes, Number.POSITIVE_INFINITY);
  return [...read(bytes), ...read()].join("\n");
}

/**
 * The same for a stream: what is between the line feeds, including what follows the last one.
 * `readline` has no limit, and ends a line at U+2028, which a string of JSON may hold.
 */
export async function* decodeLines(
  source: AsyncIterable<Uint8Array>,
  lineCharactersMax: number,
): AsyncGenerator<string> {
  const [head, chunks] = await peek(source, SIGNATURE_BYTES);
  let read: ReturnType<typeof lineReader> | undefined;
  for await (const chunk of chunks) {
    // Within the loop, a refusal closes the source.
    read ??= lineReader(head, lineCharactersMax);
    yield* read(chunk);
  }
  yield* read?.() ?? [""];
}

/** The result takes each chunk, and at last nothing. */
function lineReader(head: Uint8Array, max: number): (chunk?: Uint8Array) => Generator<string> {
  const encoding = encodingOf(head);
  const decoder = new (textCodecs().TextDecoder)(encoding, { fatal: true });
  let [number, line] = [1, ""];
  function add(bytes?: Uint8Array): string[] {
    let text: string;
    try {
      text = decoder.decode(bytes, { stream: bytes !== undefined });
    } catch {
      if (encoding !== "utf-8") throw refused("it must be UTF-16, but it is cut off or damaged");
      throw refused(
        `line ${number}: it must be UTF-8, but it may be in Windows-1252 or Latin-1; save it as UTF-8`,
      );
    }
    // A tool that knows nothing of marks keeps the old one behind its own.
    if (number === 1 && line === "") text = text.replace(/^\uFEFF+/, "");
    const [end = "", ...next] = text.split("\n");
    const lines = [line + end, ...next];
    if (line.length + end.length > max)
      throw refused(`line ${number}: it must have at most ${max} characters`);
    [number, line] = [number + next.length, lines.pop() ?? ""];
    return lines;
  }
  return function* (chunk) {
    if (chunk === undefined) return yield* [...add(), ...(number > 1 ? [line] : line.split("\r"))];
    // Line by line, so that an error has the right number.
    for (let start = 0, end = 0; start < chunk.length; start = end) {
      end = chunk.indexOf(10, start) + 1 || chunk.length;
      yield* add(chunk.subarray(start, end));
    }
  };
}

function encodingOf(head: Uint8Array): string {
  const other = otherThanText(head);
  if (other !== undefined) throw refused(other);
  const [first, second, third, fourth] = head;
  if (first === 0xff && second === 0xfe && (third !== 0 || fourth !== 0)) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  if (head.subarray(0, SIGNATURE_BYTES).includes(0)) throw refused(NO_TEXT);
  return "utf-8";
}

function refused(problem: string): CaucusError {
  return new CaucusError("invalid_argument", problem);
}
