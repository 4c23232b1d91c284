import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import { runScript } from "./script-check.ts";

const NEVER = new AbortController().signal;

async function run(args: readonly string[], timeoutMs = 60_000) {
  const { gone, ...result } = await runScript(args, timeoutMs, NEVER);
  await gone;
  return result;
}
const shell = (script: string, timeoutMs?: number) => run(["sh", "-c", script], timeoutMs);

/** A zombie counts as ended, because a container may have no process that collects it. */
const isRunning = (pid: string) =>
  /^[^Z]/.test(spawnSync("ps", ["-o", "stat=", "-p", pid], { encoding: "utf8" }).stdout.trim());

test("V34: a script passes with exit code 0, warns with 1, and is critical otherwise", async () => {
  const ends = ["exit 0", "exit 1", "exit 2", "exit 255", "kill -9 $$"];
  assert.deepEqual(
    await Promise.all(ends.map((end) => shell(`echo a; echo b >&2; echo c; ${end}`))),
    ["passing", "warning", "critical", "critical", "critical"].map((status) => ({
      status,
      output: "a\nb\nc\n",
    })),
  );
  assert.deepEqual(await shell("kill -9 $$"), { status: "critical", output: "ended by SIGKILL" });
});

test("V34: no shell reads the arguments, and the input is empty", async () => {
  const { output } = await run(["printf", "[%s]", "$HOME; id", "*", "", "a 'b'"]);
  assert.equal(output, "[$HOME; id][*][][a 'b']");
  assert.deepEqual(await run(["cat"]), { status: "passing", output: "" });
});

test("V34: a script gets the environment without our variables and the credentials", async (t) => {
  const added = { CAUCUS_SECRET: "x-hidden", CREDENTIALS_DIRECTORY: "x-hidden", OTHER: "x-shown" };
  Object.assign(process.env, added);
  t.after(() => Object.keys(added).map((name) => delete process.env[name]));
  assert.equal((await shell("env | grep =x-")).output, "OTHER=x-shown\n");
});

test("V34: a program that can't start is critical at once, and its command is not quoted", async () => {
  for (const [args, cause] of [
    [["/no/such/program"], "no such file or directory"],
    [["no such program"], "no such file or directory"],
    [[import.meta.filename], "permission denied"],
    [["echo", "a".repeat(2 ** 22)], "argument list too long"],
  ] as const) {
    const output = `the program can't be started: ${cause}`;
    assert.deepEqual(await run(args), { status: "critical", output, skipsThresholds: true });
  }
});

test(
  "V34: no run leaves a child of this process, not even its watchdog",
  needs("Linux", "/proc"),
  async () => {
    const children = () =>
      readFileSync(`/proc/self/task/${process.pid}/children`, "utf8").split(" ");
    const before = children();
    await Promise.all([run(["true"]), run(["/no/such"]), run(["echo", "a".repeat(2 ** 22)])]);
    await eventually("all have ended", () => children().every((pid) => before.includes(pid)));
  },
);

test("V34: a long output keeps its end, and a flood is slowed until its timeout", async () => {
  const { output } = await shell("yes | head -c 3000000; echo end");
  assert.match(output, /^Captured 900 of 3000004 bytes\n\.\.\.\n(y\n){448}end\n$/);
  const flood = await run(["yes"], 1_500);
  const [, bytes] =
    /^Timed out \(1\.5s\) running check\n\nCaptured 900 of (\d+) /.exec(flood.output) ?? [];
  assert.ok(Number(bytes) < 2 ** 25, flood.output);
  assert.ok(flood.output.length <= 1_024);
});

test("V34: a script ends with its children, whether it exits or hangs", needs("ps"), async () => {
  // Job control gives each child a process group of its own, which only Linux lets us find.
  const groups = process.platform === "linux" ? "timeout 600" : "";
  const fork = `trap "" TERM; sleep 600 & echo $!; ${groups} sleep 600 & echo $! $$`;
  const [exited, hung] = await Promise.all([shell(fork), shell(`${fork}; wait`, 2_000)]);
  assert.equal(exited.status, "passing");
  assert.match(hung.output, /^Timed out \(2s\) running check\n\n\d+\n/);
  assert.deepEqual([hung.status, hung.skipsThresholds], ["critical", true]);
  const pids = `${exited.output}${hung.output}`.match(/\b\d+\b/g) ?? [];
  assert.equal(pids.length, 6);
  await eventually("all have ended", () => !pids.some(isRunning));
});
