/** H71: the requests in docs/guides/keys.md get the answers that it shows. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { createApi } from "./api.ts";

const GUIDE = new URL("../../../docs/guides/keys.md", import.meta.url);

/** A curl command with its answer in the next block. The body and the URL are quoted or not. */
const EXAMPLE = /```sh\ncurl ([^`]*)```\s+```json\n(.*?)```/gs;
const BODY = /--json '(.*?)'/s;
const URL_PATH = /http:\/\/127\.0\.0\.1:10001([^'\s]*)/;

test("H71: each request of the guide gets the answer that follows it", async () => {
  const api = await createApi();
  const examples = [...readFileSync(GUIDE, "utf8").matchAll(EXAMPLE)];
  assert.equal(examples.length, 5);
  for (const [, command = "", answer = ""] of examples) {
    const path = URL_PATH.exec(command)?.[1];
    assert.ok(path !== undefined, command);
    const reply = await api.post(path, BODY.exec(command)?.[1]);
    assert.deepEqual(reply.json(), JSON.parse(answer), command);
  }
});
