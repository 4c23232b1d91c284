import assert from "node:assert/strict";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { createClient, type Transport } from "../src/index.ts";

test("a backup whose connection breaks names a credential that has been revoked", async () => {
  async function* breaking(): AsyncGenerator<Uint8Array> {
    yield Buffer.from("part");
    throw new Error("aborted");
  }
  const revoked = JSON.stringify({ code: "unauthenticated", detail: "it has been revoked" });
  for (const [status, text, code, message] of [
    [401, revoked, "unauthenticated", /cut off at offset 4: .*revoked/],
    [200, "{}", "unavailable", /offset 4: the connection broke/],
  ] as const) {
    const header = (name: string) => (name === "caucus-cluster" ? "c".repeat(32) : undefined);
    const transport: Transport = {
      send: async ({ isDownload }) =>
        isDownload
          ? { status: 200, header, text: "", bytes: breaking() }
          : { status, header, text },
      subscribe: () => assert.fail("nobody watches"),
    };
    const client = createClient({ endpoints: ["http://127.0.0.1:1"], transport });
    await assert.rejects(buffer(client.backup()), { code, message });
  }
});
