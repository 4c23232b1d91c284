/** By default, Node.js answers SIGUSR1 with a debugger that every local user can reach. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually, needs } from "@caucus/base/testing";
import { CAUCUS_BIN, startCaucus, startProgram } from "../testing/caucus-process.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";
import { withClient } from "../testing/served-client.ts";

const INSTALLED_BIN = fileURLToPath(new URL("../../../bin/caucus.js", import.meta.url));

/** Options with which Node.js runs `first` before our code, and prints at its end whether it has a debugger. */
function reporting(t: TestContext, first = ""): { NODE_OPTIONS: string } {
  const path = join(scratchFolder(t), "report.cjs");
  const script = `const { url } = require("node:inspector");
    if (require("node:worker_threads").isMainThread) {
      process.on("exit", () => console.log("debugger:", url() ? "open" : "none"));
      ${first}
    }`;
  writeFileSync(path, script);
  return { NODE_OPTIONS: `--inspect-port=0 --require ${path}` };
}

test("SIGUSR1 opens no debugger in a node, which goes on serving", async (t) => {
  const { address, argv } = await singleNode(join(scratchFolder(t), "data"));
  await using node = startCaucus(argv, reporting(t));
  await node.saw(/listening on/);
  node.child.kill("SIGUSR1");
  await eventually("it is ready", async () => (await fetch(`http://${address}/readyz`)).ok);
  node.child.kill("SIGTERM");
  assert.equal((await node.ended).code, 0);
  assert.doesNotMatch(node.printed(), /Debugger listening|debugger: open/);
});

test("SIGUSR1 opens no debugger in a command, and caucus lock passes it on", (t) =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const environment = { CAUCUS_ENDPOINT, ...reporting(t) };
    await client.write("a", "first");
    await using watch = startCaucus(["kv", "watch", "--revision=1"], environment);
    await watch.saw(/first/);
    watch.child.kill("SIGUSR1");
    await client.write("a", "second");
    await watch.saw(/second/);
    watch.child.kill("SIGTERM");
    await watch.saw(/debugger: none/);

    const script = 'trap "exit 42" USR1; echo running; sleep 100 & wait';
    await using lock = startCaucus(["lock", "l", "--", "sh", "-c", script], environment);
    await lock.saw(/running/);
    lock.child.kill("SIGUSR1");
    await lock.saw(/debugger: none/);
    assert.equal((await lock.ended).code, 42);
  }));

test("a debugger that a signal has opened before our first line is closed, but not one that was asked for", async (t) => {
  const early = reporting(t, `process.kill(process.pid, "SIGUSR1"); while (!url());`);
  for (const bin of [CAUCUS_BIN, INSTALLED_BIN]) {
    await using signalled = startProgram(process.execPath, [bin, "--version"], early);
    await signalled.saw(/debugger: none/);
  }
  const { NODE_OPTIONS } = reporting(t);
  await using byFlag = startProgram(process.execPath, ["--inspect=0", CAUCUS_BIN, "--version"], {
    NODE_OPTIONS,
  });
  await byFlag.saw(/debugger: open/);
  await using byVariable = startCaucus(["--version"], {
    NODE_OPTIONS: `${NODE_OPTIONS} --inspect`,
  });
  await byVariable.saw(/debugger: open/);
});

test("SIGUSR1 in the last moments of a process does not replace its exit code", async (t) => {
  await using command = startCaucus(["--version"], reporting(t));
  command.child.stdout?.once("data", function signal() {
    if (command.child.kill("SIGUSR1")) setImmediate(signal);
  });
  assert.deepEqual(await command.ended, { code: 0, signal: null });
});

test(
  "the processes of startCluster never take SIGUSR1, and the application keeps its own",
  needs("Linux", "/proc"),
  async () => {
    const script = `const { startCluster } = await import("${new URL("../src/index.ts", import.meta.url)}");
      await startCluster({ size: 1 });
      console.log("listeners:", process.listenerCount("SIGUSR1"));
      process.stdin.resume();`;
    await using application = startProgram(process.execPath, ["--input-type=module", "-e", script]);
    await application.saw(/listeners: 0/);
    const { pid } = application;
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ");
    // Node.js blocks the signal before all else, and unblocks it only for its debugger.
    const isBlocked = (child: string): boolean =>
      /^SigBlk:.*[2367abef]\w\w$/m.test(readFileSync(`/proc/${child}/status`, "utf8"));
    assert.deepEqual(children.map(isBlocked), [true, true]);
  },
);
