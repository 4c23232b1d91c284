import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommand } from "@caucus/kv";
import { checkedCommand, overheadBytes } from "./commands.ts";

test("N103: a session and a lock do not count among the bytes that a user writes", () => {
  const put = { kind: "put", key: new Uint8Array(3), value: new Uint8Array(500) } as const;
  const session = { session: 300, sequence: 70_000, lowestUnanswered: 1 };
  const fencing = { lock: new Uint8Array(200), token: 9 };
  for (const options of [{}, { session }, { fencing }, { session, fencing }]) {
    const { length } = encodeCommand(checkedCommand(put, options), options.session);
    assert.equal(length - overheadBytes(options), encodeCommand(put).length);
  }
});
