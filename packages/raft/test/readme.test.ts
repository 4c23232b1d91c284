import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "@caucus/base/testing";

const packageUrl = new URL("../", import.meta.url);

test("the counter of the README counts on one member, and is read on all", async (context) => {
  const readme = readFileSync(new URL("README.md", packageUrl), "utf8");
  const example = /```js\n([\s\S]*?)```/.exec(readme)?.[1];
  assert.ok(example !== undefined);
  assert.ok(example.split("\n").length <= 61, "it is to be short");
  // Let the system choose the ports.
  const code = example
    .replaceAll('"caucus/', '"@caucus/')
    .replace("listen(8000 + label", 'listen(0, "127.0.0.1"');
  const child = spawn(process.execPath, ["--input-type=module", "--eval", code], {
    cwd: fileURLToPath(packageUrl),
    stdio: ["ignore", "pipe", "inherit"],
  });
  context.after(async () => {
    child.kill("SIGKILL");
    await once(child, "close");
  });
  let printed = "";
  child.stdout.on("data", (data) => {
    printed += data;
  });
  await eventually("all three listen", () => printed.split("\n").length === 4);
  const urls = [...printed.matchAll(/port (\d+)/g)].map(([, port]) => `http://127.0.0.1:${port}`);
  const post = async (url: string): Promise<string> =>
    (await fetch(url, { method: "POST" })).text();
  let counted: string[] = [];
  await eventually("a leader counts", async () => {
    counted = await Promise.all(urls.map(post));
    return counted.includes("1\n");
  });
  assert.equal(counted.filter((answer) => answer === "not-leader\n").length, 2);
  for (const url of urls) assert.equal(await (await fetch(url)).text(), "1\n");
});
