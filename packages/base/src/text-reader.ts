/**
 * The one reader of text that people save: UTF-8, with or without a byte order mark, and UTF-16
 * with one. Anything else is refused with CaucusError `invalid_argument`, whose message continues
 * the name of the input and a colon. It never shows the content, which may be a secret.
 */
import { CaucusError } from "./caucus-error.ts";
import { otherThanText, SIGNATURE_BYTES } from "./file-signatures.ts";
import { textCodecs } from "./text-codecs.ts";

const NO_TEXT =
  "it must be text in UTF-8, but has zero bytes; it may be compressed, encrypted, in DER instead of PEM, or in UTF-32, or UTF-16 without a byte order mark";

interface Encoding {
  readonly name: "UTF-8" | "UTF-16";
  readonly decoder: InstanceType<typeof TextDecoder>;
  /** The bytes of a line feed. */
  readonly lineEnd: readonly number[];
}

/** The text of a whole file, without its mark. Line ends stay as they are, unless all are a bare CR. */
export function decodeText(bytes: Uint8Array): string {
  const lines = new LineReader(Number.POSITIVE_INFINITY);
  return [...lines.read(bytes, true)].join("\n");
}

/** The same for a stream: what is between the line feeds, including what follows the last one. */
export async function* decodeLines(
  source: AsyncIterable<Uint8Array>,
  lineBytesMax: number,
): AsyncGenerator<string> {
  const lines = new LineReader(lineBytesMax);
  for await (const chunk of source) yield* lines.read(chunk, false);
  yield* lines.read(new Uint8Array(0), true);
}

class LineReader {
  readonly #lineBytesMax: number;
  #encoding: Encoding | undefined;
  /** What has not been searched for line ends: the head of the input, or half a code unit. */
  #unread: Uint8Array = new Uint8Array(0);
  #line = { number: 1, text: "", bytes: 0 };

  constructor(lineBytesMax: number) {
    this.#lineBytesMax = lineBytesMax;
  }

  *read(chunk: Uint8Array, isLast: boolean): Generator<string> {
    const bytes = this.#unread.length === 0 ? chunk : joined(this.#unread, chunk);
    this.#unread = bytes;
    if (this.#encoding === undefined && bytes.length < SIGNATURE_BYTES && !isLast) return;
    this.#encoding ??= encodingOf(bytes);
    const { lineEnd } = this.#encoding;
    let start = 0;
    for (let end = find(lineEnd, bytes, 0); end >= 0; end = find(lineEnd, bytes, start)) {
      yield this.#endLine(this.#encoding, bytes.subarray(start, end));
      start = end + lineEnd.length;
    }
    const whole = bytes.length - (bytes.length % lineEnd.length);
    this.#unread = bytes.subarray(whole);
    if (!isLast) return this.#add(this.#encoding, bytes.subarray(start, whole), true);
    const hasLineFeeds = this.#line.number > 1;
    const last = this.#endLine(this.#encoding, bytes.subarray(start));
    yield* hasLineFeeds ? [last] : last.split("\r");
  }

  #endLine(encoding: Encoding, bytes: Uint8Array): string {
    this.#add(encoding, bytes, false);
    const { number, text } = this.#line;
    this.#line = { number: number + 1, text: "", bytes: 0 };
    // A tool that knows nothing of marks keeps the old one behind its own.
    return number === 1 ? text.replace(/^\uFEFF+/, "") : text;
  }

  #add({ decoder, name }: Encoding, bytes: Uint8Array, stream: boolean): void {
    const line = this.#line;
    line.bytes += bytes.length;
    if (line.bytes > this.#lineBytesMax) {
      throw refused(`line ${line.number}: it must have at most ${this.#lineBytesMax} bytes`);
    }
    try {
      line.text += decoder.decode(bytes, { stream });
    } catch {
      const cause =
        name === "UTF-8" ? "it may be in Windows-1252 or Latin-1" : "it is cut off or damaged";
      throw refused(`line ${line.number}: it must be ${name}, but ${cause}; save it as UTF-8`);
    }
  }
}

function encodingOf(head: Uint8Array): Encoding {
  const other = otherThanText(head);
  if (other !== undefined) throw refused(other);
  const decoderOf = (label: string): Encoding["decoder"] =>
    new (textCodecs().TextDecoder)(label, { fatal: true, ignoreBOM: true });
  if (head[0] === 0xff && head[1] === 0xfe && (head[2] !== 0 || head[3] !== 0)) {
    return { name: "UTF-16", decoder: decoderOf("utf-16le"), lineEnd: [10, 0] };
  }
  if (head[0] === 0xfe && head[1] === 0xff) {
    return { name: "UTF-16", decoder: decoderOf("utf-16be"), lineEnd: [0, 10] };
  }
  if (head.subarray(0, SIGNATURE_BYTES).includes(0)) throw refused(NO_TEXT);
  return { name: "UTF-8", decoder: decoderOf("utf-8"), lineEnd: [10] };
}

/** The offset of the next line end that is a code unit of its own, or -1. */
function find(lineEnd: readonly number[], bytes: Uint8Array, from: number): number {
  if (lineEnd.length === 1) return bytes.indexOf(10, from);
  for (let at = from; at + 1 < bytes.length; at += 2) {
    if (bytes[at] === lineEnd[0] && bytes[at + 1] === lineEnd[1]) return at;
  }
  return -1;
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}

function refused(problem: string): CaucusError {
  return new CaucusError("invalid_argument", problem);
}
