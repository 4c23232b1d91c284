/** Types the commands of docs/tutorial.md into a shell on a terminal, and waits for the output that the page shows. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { eventually, freePortRow } from "@caucus/base/testing";
import { CAUCUS_BIN } from "@caucus/cli/internal";
import { createClient } from "@caucus/client";
import { withPrograms } from "./stage.ts";

const PAGE = readFileSync(new URL("../../../docs/tutorial.md", import.meta.url), "utf8");

test(
  "each command of the tutorial succeeds, and prints what the page says",
  withPrograms(["bash", "curl", "dig", "script"], async (stage) => {
    const port = await freePortRow(6);
    const endpoints = [1, 2, 3].map((id) => `http://127.0.0.1:${port + id}`);
    const page = PAGE.replace(/\b(?:1000(\d)|18653)\b/g, (_, id = 5) => `${port + Number(id)}`);
    const steps = [...page.matchAll(/^\$ (.*)\n((?:[^$`].*\n)*)/gm)];
    assert.ok(steps.length > 15);
    const demo = stage.start(process.execPath, [CAUCUS_BIN, "demo", `--port-base=${port + 1}`]);
    await demo.saw(/Ctrl\+C stops/);
    const shell = stage.start(
      "script",
      ["--quiet", "--echo=never", "--command", "bash --norc --noediting +o history", "/dev/null"],
      { CAUCUS_ENDPOINT: endpoints.join(), NO_COLOR: "1" },
    );
    shell.child.stdin?.write(`PS1=; echo; cd ${stage.folder}\n`);
    const leaderPid = async () => {
      const leader = (await createClient({ endpoints }).members()).find(({ isLeader }) => isLeader);
      return (await demo.saw(new RegExp(`node ${leader?.id} .* pid (\\d+)`)))[1];
    };
    for (const [, given = "", output = ""] of steps) {
      const command = given
        .replace("npx caucus", `${process.execPath} ${CAUCUS_BIN}`)
        .replace("PID", given.includes("PID") ? `${await leaderPid()}` : "");
      const from = shell.printed().length;
      const printed = () => shell.printed().slice(from).replaceAll("\r", "");
      shell.child.stdin?.write(`${command}${command.endsWith("&") ? "" : ";"} echo "exit $?."\n`);
      const [, code] = await eventually(given, () => /exit (\d+)\./.exec(printed()) ?? false);
      assert.equal(code, "0", `${given}\n${printed()}`);
      const pattern = output
        .replace(/[^\w\s…]/g, "\\$&")
        .replaceAll("…", ".*")
        .replace(/ +/g, " +");
      await eventually(given, () => assert.match(printed(), new RegExp(`^${pattern}`, "m")));
    }
  }),
);
