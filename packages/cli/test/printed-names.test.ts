/** No command prints a key so that a script takes it for another one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "@caucus/client";
import { runCommand } from "../testing/run-command.ts";
import { withClient } from "../testing/served-client.ts";

const BYTES = Buffer.from("tmp/\xff", "latin1").toString("base64");

function put(client: Client, key: string | Buffer, lease?: string): Promise<unknown> {
  const name = { key: Buffer.from(key).toString("base64"), key_encoding: "base64" } as const;
  return client.transaction({ success: [{ op: "put", ...name, value: "v", lease }] }).commit();
}

const runAt =
  (CAUCUS_ENDPOINT: string) =>
  (line: string, options = {}) =>
    runCommand(line.split(" "), { environment: { CAUCUS_ENDPOINT }, ...options });

for (const [what, key, shown] of [
  ["a line feed", "tmp/x\nprod/db", "tmp/x\\nprod/db"],
  ["a carriage return", "tmp/x\rprod/db", "tmp/x\\rprod/db"],
  ["a line separator", "tmp/x\u2028prod/db", "tmp/x\\u2028prod/db"],
  ["a zero byte", "tmp/x\0y", "tmp/x\\u0000y"],
  ["bytes that are no text", Buffer.from(BYTES, "base64"), `${BYTES} (base64)`],
] as const) {
  test(`a list of keys fails on ${what}, except on a terminal`, () =>
    withClient(async (client, endpoint) => {
      const run = runAt(endpoint);
      const lease = (await run("lease grant 60s")).out.trim();
      const honest = "tmp/a b\t\\n👩‍💻";
      for (const one of [honest, key]) await put(client, one, lease);
      for (const line of ["kv list tmp/ --keys-only", `lease show ${lease}`]) {
        const { code, err, out } = await run(line);
        assert.deepEqual([code, out.replace(/.* ms left.*\n/, "")], [11, `${honest}\n`], line);
        assert.ok(err.includes(shown) && err.includes("--json"), err);
        const seen = await run(line, { isTTY: true });
        assert.deepEqual([seen.code, seen.out.split("\n").at(-2)], [0, shown], line);
      }
    }));
}

test("JSON and tables say which keys are in base64", () =>
  withClient(async (client, endpoint) => {
    const run = runAt(endpoint);
    await put(client, "tmp/x\ny");
    await put(client, Buffer.from(BYTES, "base64"));
    assert.deepEqual(JSON.parse((await run("kv list --keys-only --json")).out).entries, [
      "tmp/x\ny",
      { key: BYTES, key_encoding: "base64" },
    ]);
    const stdin = (await run("export")).bytes;
    for (const line of [
      "kv list",
      'kv txn {"success":[{"op":"get","prefix":"tmp/"}]}',
      "import - --dry-run --existing=overwrite",
    ]) {
      const { err, out } = await run(line, { stdin });
      assert.ok(out.includes(`${BYTES} (base64)`), `${line}: ${out}${err}`);
      const json = (await run(`${line} --json`, { stdin })).out;
      assert.match(json, /"key_encoding": ?"base64"/, line);
    }
  }));
