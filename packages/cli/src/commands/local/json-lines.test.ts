import assert from "node:assert/strict";
import { test } from "node:test";
import { asJsonLines } from "./json-lines.ts";

test("each whole line of a log becomes one JSON object, however the bytes arrive", () => {
  let out = "";
  const sink = asJsonLines({ write: (text) => (out += text) });
  for (const byte of Buffer.from('{"level":30}\n\n✓ up\n7\n{"cut\n{"half'))
    sink.write(Uint8Array.of(byte));
  assert.equal(out, '{"level":30}\n{"msg":"✓ up"}\n{"msg":"7"}\n{"msg":"{\\"cut"}\n');
});
