import assert from "node:assert/strict";
import { test } from "node:test";
import { Fields } from "../writes/fields.ts";
import { TOKENS } from "./tokens.ts";

test("a token expires exactly its TTL after its CreateTime, although the clock moves on", async () => {
  let clockMs = Date.UTC(2030, 0, 31);
  const scene = {
    datacenter: "dc1",
    isImport: false,
    get nowMs() {
      return clockMs++;
    },
    byId: () => undefined,
    byAlias: () => undefined,
  };
  const fields = new Fields("the token", { ExpirationTTL: "1h" });
  const { document, expiresAtMs } = await TOKENS.read(fields, scene, undefined);
  const expectedMs = Date.parse(`${document["CreateTime"]}`) + 3_600_000;
  assert.equal(Date.parse(`${document["ExpirationTime"]}`), expectedMs);
  assert.equal(expiresAtMs, expectedMs);
});
