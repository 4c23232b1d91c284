import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { freePorts } from "@caucus/base/testing";

const packageUrl = new URL("../../", import.meta.url);

test("the example of the README runs, and says what it should", async () => {
  const readme = readFileSync(new URL("README.md", packageUrl), "utf8");
  const example = /```ts\n([\s\S]*?)```/.exec(readme)?.[1];
  assert.ok(example !== undefined);
  const [port] = await freePorts(1);
  const code = example
    .replaceAll('"caucus/', '"@caucus/')
    .replaceAll("127.0.0.1:10001", `127.0.0.1:${port}`);
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--input-type=module", "--eval", code],
    { cwd: fileURLToPath(packageUrl), timeout: 20_000 },
  );
  assert.equal(stdout, "b: sky is blue\n");
});
