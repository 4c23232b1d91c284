import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "./checksum.ts";

const ascii = (text: string): Uint8Array => new TextEncoder().encode(text);

test("the check value of the CRC-32 catalogue, wherever its text is cut", () => {
  const text = "123456789";
  for (let at = 0; at <= text.length; at++)
    assert.equal(crc32(ascii(text.slice(at)), crc32(ascii(text.slice(0, at)))), 0xcbf43926);
});
