/** Types the commands of docs/tutorial.md into a shell on a terminal, and waits for the output that the page shows. */
import assert from "node:assert/strict";
import { chmodSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { eventually, freePortRow, sampled } from "@caucus/base/testing";
import { CAUCUS_BIN } from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { type Stage, withPrograms } from "./stage.ts";

const PAGE = readFileSync(new URL("../../docs/tutorial.md", import.meta.url), "utf8");

/** Interactive shells without the user's settings. A line editor would echo the commands. */
const SHELLS = {
  zsh: "zsh -f -i +o zle +o promptsp +o promptcr",
  bash: "bash --norc --noediting +o history",
};

for (const [name, commandLine] of sampled(Object.entries(SHELLS))) {
  test(
    `in ${name}, each command of the tutorial succeeds, and prints what the page says`,
    withPrograms([name, "curl", "dig", "script"], (stage) => followTutorial(stage, commandLine)),
  );
}

async function followTutorial(stage: Stage, commandLine: string): Promise<void> {
  const port = await freePortRow(6);
  const endpoints = [1, 2, 3].map((id) => `http://127.0.0.1:${port + id}`);
  const page = PAGE.replace(/\b(?:1000(\d)|18653)\b/g, (_, id = 5) => `${port + Number(id)}`);
  const steps = [...page.matchAll(/^```sh\n(.*?)\n```(?:\s+```text\n(.*?)```)?/gms)];
  assert.ok(steps.length >= 10);
  assert.equal(steps.filter(([, , output]) => output).length, page.split("```text").length - 1);
  const demo = stage.start(process.execPath, [CAUCUS_BIN, "demo", `--port-base=${port + 1}`]);
  await demo.saw(/Ctrl\+C stops/);
  // The commands stay as they are written, because zsh finds a job only by its first 80 characters.
  const npx = `#!/bin/sh\nshift; exec "${process.execPath}" "${CAUCUS_BIN}" "$@"\n`;
  chmodSync(await stage.write("npx", npx), 0o755);
  const shell = stage.start(
    "script",
    ["--quiet", "--echo=never", "--command", commandLine, "/dev/null"],
    { CAUCUS_ENDPOINT: endpoints.join(), NO_COLOR: "1" },
  );
  shell.child.stdin?.write(`PS1=; echo; cd ${stage.folder}; PATH=$PWD:$PATH\n`);
  const leaderPid = async () => {
    const leader = (await createClient({ endpoints }).members()).find(({ isLeader }) => isLeader);
    return (await demo.saw(new RegExp(`node ${leader?.id} .* pid (\\d+)`)))[1];
  };
  const fromNow = (): (() => string) => {
    const from = shell.printed().length;
    return () => shell.printed().slice(from).replaceAll("\r", "");
  };
  for (const [, block = "", output = ""] of steps) {
    const printedByBlock = fromNow();
    for (const given of block.split("\n")) {
      const command = given.replace("PID", given.includes("PID") ? `${await leaderPid()}` : "");
      const printed = fromNow();
      shell.child.stdin?.write(`${command}\necho "exit $?."\n`);
      const [, code] = await eventually(given, () => /exit (\d+)\./.exec(printed()) ?? false);
      assert.equal(code, "0", `${given}\n${printed()}`);
    }
    const pattern = output
      .replace(/[^\w\s…]/g, "\\$&")
      .replaceAll("…", ".*")
      .replace(/ +/g, " +");
    await eventually(block, () =>
      assert.match(printedByBlock().replace(/exit 0\.\n/g, ""), new RegExp(`^${pattern}`, "m")),
    );
  }
}
