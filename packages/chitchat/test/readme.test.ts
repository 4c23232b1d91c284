import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { freePorts } from "@caucus/base/testing";
import { createChitchat } from "../src/index.ts";

const packageUrl = new URL("../", import.meta.url);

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

test("a wrong address is named as it was given", async () => {
  await assert.rejects(createChitchat({ nodeId: "a", listen: "x" }), /listen must be ip:port/);
  await assert.rejects(
    createChitchat({ nodeId: "a", listen: "127.0.0.1:0", listenAddress: "[::1]:0" }),
    /listenAddress must be left out with listen/,
  );
});

test("liveNodeChanges shows a deletion, and await using leaves", { timeout: 60_000 }, async () => {
  await using a = await createChitchat({ nodeId: "a", gossipIntervalMs: 100 });
  const left = new Promise((done) =>
    a.subscribeMembership(
      (event) => event.kind === "node-down" && event.hasLeft && done(event.id.nodeId),
    ),
  );
  {
    const seeds = [`127.0.0.1:${a.listenAddress.port}`];
    await using b = await createChitchat({ nodeId: "b", seeds, keyValues: { k: "v" } });
    for (const wanted of ["v", undefined]) {
      for await (const [, other] of a.liveNodeChanges())
        if (other && other.get("k") === wanted) break;
      b.delete("k");
    }
  }
  assert.equal(await left, "b");
});
