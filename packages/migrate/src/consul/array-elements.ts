import { decodeText } from "@caucus/base";

/** The largest value that Caucus stores takes a small part of this, also in base64. */
const ELEMENT_BYTES_MAX = 64 * 2 ** 20;

/**
 * Cuts a JSON array into the texts of its elements while it arrives, so that only one is in memory.
 * Whoever parses them finds what is wrong inside. A streaming parser would give only values, but just
 * the text has flags of 64 bits, and tells a byte that Consul has lost from the character U+FFFD.
 * @throws Error if the text is no array, or ends early
 */
export async function* arrayElements(chunks: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let [depth, element, isInString, hasEnded] = [0, "", false, false];
  /** 1 if the last chunk ended with a backslash, which escapes the first character of this one. */
  let skipped = 0;
  for await (const bytes of chunks) {
    // One character stands for each byte, because a chunk may end within a character of UTF-8.
    const chunk = bytes.toString("latin1");
    const marks = /["\\[\]{},]/g;
    let start = 0;
    marks.lastIndex = skipped;
    skipped = 0;
    for (let found = marks.exec(chunk); found !== null; found = marks.exec(chunk)) {
      const [mark] = found;
      if (depth === 0 && (mark !== "[" || hasEnded)) throw new Error("its answer is no JSON array");
      if (mark === "\\") skipped = Number(++marks.lastIndex > chunk.length);
      if (mark === '"') isInString = !isInString;
      if (isInString) continue;
      if ((mark === "[" || mark === "{") && depth++ === 0) [element, start] = ["", found.index + 1];
      if (mark === "]" || mark === "}") hasEnded = --depth === 0;
      if (!hasEnded && (mark !== "," || depth > 1)) continue;
      const text = decodeText(
        Buffer.from(element + chunk.slice(start, found.index), "latin1"),
      ).trim();
      [element, start] = ["", found.index + 1];
      if (text !== "") yield text;
    }
    element += chunk.slice(start);
    if (element.length > ELEMENT_BYTES_MAX)
      throw new Error(`an element of its answer has more than ${ELEMENT_BYTES_MAX} bytes`);
  }
  if (!hasEnded) throw new Error("its answer is no complete JSON array");
}
