import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf, editedAs, fieldTextOf, shownAs } from "./value-forms.ts";

test("editing keeps every byte of a value", () => {
  for (const value of [
    "",
    "é\n",
    "\ufeffa",
    "a\r\nb",
    "a\r\nb\n",
    "a\r",
    "\u0000",
    Uint8Array.of(0xff, 1),
  ]) {
    const bytes = Uint8Array.from(Buffer.from(value));
    const form = editedAs(bytes);
    // As a text field does.
    const edited = fieldTextOf(form, bytes).replaceAll("\r", "");
    assert.deepEqual(bytesOf(form, edited), bytes);
  }
  assert.throws(() => bytesOf("hex", "0g"), /pairs of the digits/);
});

test("JSON is indented as it is written", () => {
  const text = '{"a,":[1.50,{}],"b\\"":"{:}"}';
  assert.equal(
    shownAs("JSON", Buffer.from(text)),
    '{\n  "a,": [\n    1.50,\n    {}\n  ],\n  "b\\"": "{:}"\n}',
  );
  assert.equal(shownAs("JSON", Buffer.from("{")), undefined);
});
