import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "@caucus/base";
import { wrapCommand } from "./envelope-codec.ts";

test("log entries do not keep the heartbeats alive that were encoded between them", () => {
  const entries = Array.from({ length: 1_000 }, () => {
    for (let heartbeat = 0; heartbeat < 40; heartbeat++) ByteWriter.pooled(128);
    return wrapCommand(new Uint8Array(100), { elapsedMs: 1, dateMs: 1 });
  });
  const buffers = [...new Set(entries.map(({ buffer }) => buffer))];
  const bytes = buffers.reduce((sum, { byteLength }) => sum + byteLength, 0);
  assert.ok(bytes < 200_000, `1,000 entries keep ${bytes} bytes`);
});
