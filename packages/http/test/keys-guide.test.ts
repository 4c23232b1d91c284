/** Runs the commands of docs/guides/keys.md, as a reader would. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { promisify } from "node:util";
import { needs } from "@caucus/base/testing";
import { createHttpServer } from "../src/index.ts";
import { createFakeKvService } from "../testing/index.ts";

const GUIDE = new URL("../../../docs/guides/keys.md", import.meta.url);
/** Any failure ends the script, also an HTTP status. */
const STRICT = `set -eu
curl() { command curl -sS --fail-with-body "$@"; echo; }
`;

test(
  "each command of the guide to keys works, one after the other",
  needs("bash", "curl"),
  async () => {
    // Transactions and watches have tests of their own.
    const [text = ""] = (await readFile(GUIDE, "utf8")).split("\n## Transactions\n");
    const blocks = [...text.matchAll(/^```sh\n(.*?)^```/gms)].map(([, commands]) => commands);
    assert.ok(blocks.length >= 7);
    const server = await createHttpServer({ service: createFakeKvService() });
    try {
      const { port } = await server.listen("127.0.0.1", 0);
      const script = (STRICT + blocks.join("")).replace(
        /127\.0\.0\.1:1000\d/g,
        `127.0.0.1:${port}`,
      );
      const { stdout } = await promisify(execFile)("bash", ["-c", script]);
      const lines = stdout.split("\n");
      assert.equal(lines[1], "green");
      assert.match(stdout, /"value":"blue"/);
      assert.match(stdout, /"count":2/);
      assert.match(stdout, /"keys":.*workers\/1/);
      assert.ok(lines.includes("blue"), `the past is read: ${stdout}`);
      assert.match(stdout, /"age_max_ms":86400000/);
    } finally {
      await server.close();
    }
  },
);
