/** Runs the examples of watches in the guide to keys and in the reference, as they are written. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import { eventually, needs } from "@caucus/base/testing";
import { createHttpServer } from "../src/index.ts";
import { createFakeKvService } from "../testing/index.ts";

const SECTIONS = ["guides/keys.md", "reference/http-api.md"]
  .map((path) => readFileSync(new URL(`../../../docs/${path}`, import.meta.url), "utf8"))
  .map((page) => page.split("\n## Watches\n")[1])
  .join("");

/** The blocks of a language, in their order, with the address of the test's server. */
function blocksOf(language: string, port: number): readonly string[] {
  const text = SECTIONS.replaceAll(/127\.0\.0\.1:\d+/g, `127.0.0.1:${port}`);
  const pattern = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, "gm");
  return [...text.matchAll(pattern)].map(([, block]) => block ?? "");
}

/** Collects what a process prints, until the test ends it. */
function listen(child: ChildProcess): () => string {
  let heard = "";
  child.stdout?.on("data", (text) => {
    heard += String(text);
  });
  return () => heard;
}

test(
  "the guide to watches: curl, EventSource and WebSocket show what it says",
  needs("curl"),
  async () => {
    const server = await createHttpServer({ service: createFakeKvService() });
    const { port } = await server.listen("127.0.0.1", 0);
    const children: ChildProcess[] = [];
    const start = (command: string, args: readonly string[]): (() => string) => {
      const child = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"] });
      children.push(child);
      return listen(child);
    };
    try {
      const [watch = "", write = ""] = blocksOf("sh", port);
      const [eventSource = "", webSocket = ""] = blocksOf("js", port);
      // `exec` makes curl itself the process that the test ends.
      const shell = start("sh", ["-c", `exec ${watch.replace("curl", "curl -sS")}`]);
      await eventually("curl is up to date", async () => shell().includes("event: mark"));
      await promisify(execFile)("sh", ["-c", write]);
      const [shown = ""] = blocksOf("text", port);
      const parts = shown.trim().split("…");
      await eventually("curl shows the write", async () =>
        parts.every((part) => shell().includes(part)),
      );
      // Node.js has `EventSource` only with this flag, and warns of it.
      const flags = ["--no-warnings", "--experimental-eventsource"];
      for (const [example, shows] of [
        [eventSource, "put config/color blue\n"],
        [webSocket, "config put config/color blue\n"],
      ] as const) {
        const script = start(process.execPath, [
          ...flags,
          "--input-type=module",
          "--eval",
          example,
        ]);
        await eventually(`the script shows ${shows}`, async () => {
          await promisify(execFile)("sh", ["-c", write]);
          return script().startsWith(shows);
        });
      }
    } finally {
      for (const child of children) child.kill();
      await server.close();
    }
    assert.equal(children.length, 3);
  },
);
