import assert from "node:assert/strict";
import { test } from "node:test";
import { markedText } from "./marks.ts";

test("a line has a mark for whatever can't be seen, and for nothing else", () => {
  for (const [text, marked = text] of [
    ["a name, é 名 ❤️ 👩🏽‍💻"],
    [" port ", "‹SP›port‹SP›"],
    ["a  b\u00a0c\u3000", "a‹SP› b‹NBSP›c‹U+3000›"],
    ["\ufeffa\tb\r\n", "‹BOM›a‹TAB›b‹CR›‹LF›"],
    ["a\u200d\u202e\u00ad\u3164\ufe0f", "a‹U+200D›‹U+202E›‹U+00AD›‹U+3164›‹U+FE0F›"],
    ["\u0000\u0085\u2028\u{e0041}", "‹U+0000›‹U+0085›‹U+2028›‹U+E0041›"],
  ] as const) {
    assert.equal(markedText(text), marked);
  }
});

test("a block keeps its lines and their indentation, and shows how they end", () => {
  assert.equal(
    markedText("  a \r\n\tb\u200b\nc\t\n", "block"),
    "  a‹SP›‹CR›\n\tb‹U+200B›\nc‹TAB›‹LF›",
  );
});
