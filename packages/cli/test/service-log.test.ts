/** What a node prints under a supervisor. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts, needs } from "@caucus/base/testing";
import { CAUCUS_BIN, scratchFolder, startProgram } from "../testing/index.ts";

/** The lines of a node from its start to its end. `stream` is a word of the shell. */
async function linesOf(t: TestContext, stream: string): Promise<string[]> {
  const [port] = await freePorts(1);
  const file = join(scratchFolder(t), "caucus.toml");
  const settings = ["node_id = 1", "bootstrap = true", 'storage = "memory"'];
  await writeFile(file, [...settings, `listen = "127.0.0.1:${port}"`].join("\n"));
  const script = `export JOURNAL_STREAM=${stream}; exec "$@"`;
  const command = [process.execPath, CAUCUS_BIN, "node", "--config", file];
  await using node = startProgram("sh", ["-c", script, "sh", ...command]);
  await node.saw(/listening on/);
  node.child.kill("SIGTERM");
  await node.ended;
  return node.printed().trimEnd().split("\n");
}

test("a node with a configuration file prints only JSON, also if it inherits JOURNAL_STREAM", async (t) => {
  for (const line of await linesOf(t, "8:1")) assert.ok(JSON.parse(line).level >= 30, line);
});

test("each line for the journal begins with its priority", needs("Linux", "/proc"), async (t) => {
  const lines = await linesOf(t, "$(stat -Lc %d:%i /proc/$$/fd/1)");
  for (const line of lines) assert.match(line, /^(<6>\{"level":30|<4>\{"level":40),.*\}$/);
});

test(
  "a node that fails gives its reason as a line of the log",
  needs("Linux", "/proc"),
  async () => {
    const node = [process.execPath, CAUCUS_BIN, "node", "--id=1", "--memory-mb=400"];
    const reasonOf = async (setting: string): Promise<string> => {
      await using failed = startProgram("sh", [
        "-c",
        `export ${setting}; exec "$@"`,
        "sh",
        ...node,
      ]);
      await failed.ended;
      assert.equal(failed.child.exitCode, 2);
      return failed.printed().replace(/"time":"[^"]+",/, "");
    };
    const reason = "--memory-mb must be at least 512 for a member, not 400";
    const line = `{"level":50,"exitCode":2,"msg":"${reason}"}\n`;
    assert.equal(await reasonOf("JOURNAL_STREAM=$(stat -Lc %d:%i /proc/$$/fd/2)"), `<3>${line}`);
    assert.equal(await reasonOf("CAUCUS_LOG_FORMAT=json"), line);
    assert.equal(await reasonOf("JOURNAL_STREAM=8:1"), `caucus: ${reason}\n`);
  },
);
