/** Finds what a reader could not see in a text: controls, unusual spaces, and spaces that layout hides. */

/** A joiner or a selector within an emoji is seen, because it changes the picture. */
const ANYWHERE =
  /(?![ \t\n])[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}\u2800](?<!\p{Extended_Pictographic}\ufe0f|\p{Extended_Pictographic}(?:\ufe0f|\p{Emoji_Modifier})?\u200d(?=\p{Extended_Pictographic}))/u;

/** A `line` is a name or a sentence. A `block` is shown with its line breaks and its indentation. */
export type Layout = "line" | "block";

const UNSEEN: Readonly<Record<Layout, RegExp>> = {
  line: new RegExp(`(${ANYWHERE.source}|[\\t\\n]|^ | (?= |$))`, "u"),
  block: new RegExp(`(${ANYWHERE.source}|[ \\t](?=\\r?\\n|$)|\\n$)`, "u"),
};

const NAMES: Readonly<Record<string, string>> = {
  " ": "SP",
  "\t": "TAB",
  "\n": "LF",
  "\r": "CR",
  "\u00a0": "NBSP",
  "\ufeff": "BOM",
};

/** The pieces at odd places are single characters that need a mark. */
export function splitAtUnseen(text: string, layout: Layout): readonly string[] {
  return text.split(UNSEEN[layout]);
}

export function markOf(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  return NAMES[character] ?? `U+${code.toString(16).toUpperCase().padStart(4, "0")}`;
}

/** For places that take no elements. */
export function markedText(text: string, layout: Layout = "line"): string {
  return splitAtUnseen(text, layout)
    .map((piece, at) => (at % 2 === 0 ? piece : `‹${markOf(piece)}›`))
    .join("");
}
