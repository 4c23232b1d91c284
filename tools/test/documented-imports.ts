/** Runs the examples of the docs in a project that has installed `caucus`, `etcd3`, `consul` and `@types/node`. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { eventually, freePortRow } from "@caucus/base/testing";

export const ROOT: string = resolve(import.meta.dirname, "../..");
const IN_TESTS = "docs/guides/typescript.md";

/** Lets the test send bursts through the guide's member, or have it die between applying a command and replying. */
const COUNTER_PROBE = `process.on("message", async (length: number | "crash") => {
  if (length === "crash") {
    const propose = raft.driver.propose.bind(raft.driver);
    raft.driver.propose = (data, deadlineMs) => propose(data, deadlineMs, () => process.kill(process.pid, "SIGKILL"));
    return;
  }
  const calls = Array.from({ length }, () => raft.propose(Uint8Array.of(1), { timeoutMs: 60_000 }));
  const results = await Promise.all(calls.map((call) => call.catch((error) => error.outcome)));
  process.send?.({ results, role: raft.driver.status().role });
});`;

export function exampleOf(path: string, place = 0): string {
  const blocks = [...readFileSync(join(ROOT, path), "utf8").matchAll(/^```ts\n(.*?)^```/gms)];
  return blocks[place]?.[1] ?? assert.fail(`${path} has no example ${place}`);
}

/** Resolves with all output. */
export function node(cwd: string, ...args: string[]): Promise<string> {
  // A runner that finds this variable reports to ours, and runs nothing.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, NO_COLOR: "1" };
  return new Promise((done, fail) =>
    execFile(process.execPath, args, { cwd, env, timeout: 240_000 }, (error, out, err) =>
      error ? fail(new Error(`${error.message}${out}`)) : done(out + err),
    ),
  );
}

/** Replaces both ports in one pass, because the first new one may contain the second old one. */
export function counterAt(port: number): string {
  return exampleOf("packages/raft/guide.md").replace(
    /\b[78]000\b/g,
    (old) => `${old === "7000" ? port : port + 3}`,
  );
}

export async function assertExamplesWork(project: string, commands: number): Promise<void> {
  const port = await freePortRow(7);
  const paths = ["raft/memory", "raft/testing", "chitchat/wire", "chitchat/testing"];
  const files = {
    "failover.test.ts": exampleOf(IN_TESTS),
    "one-node.ts": exampleOf(IN_TESTS, 2),
    "secured.ts": exampleOf(IN_TESTS, 1),
    "readme.ts": exampleOf("README.md"),
    "gossip.ts": exampleOf("packages/chitchat/README.md").replaceAll("10001", `${port}`),
    // On a busy machine, a burst blocks the followers for longer than the default timeout.
    "counter.ts":
      counterAt(port).replace("rules:", "raft: { electionTimeoutMs: 2000 }, rules:") +
      exampleOf("packages/raft/guide.md", 1) +
      COUNTER_PROBE,
    "client.ts": `import { startCluster } from "caucus"; await using own = await startCluster();\n${exampleOf("packages/client/README.md").replace(/\["http.*?\]/, "own.endpoints")}`,
    "further.ts": paths
      .map((path, at) => `export * as part${at} from "caucus/${path}";\n`)
      .join(""),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text);
  const strict = ["--strict", "--module", "nodenext", "--target", "es2023", "--types", "node"];
  await node(
    project,
    join(ROOT, "node_modules/typescript/bin/tsc"),
    ...strict,
    ...Object.keys(files),
  );
  assert.match(await node(project, "--test", "failover.test.js"), /pass 1\n/);
  assert.equal(await node(project, "one-node.js"), "blue\n");
  assert.match(await node(project, "secured.js"), /^blue\n/);
  assert.equal(await node(project, "readme.js"), "world\n");
  assert.equal(await node(project, "gossip.js"), "b: sky is blue\n");
  assert.match(await node(project, "client.js"), /^resize/);
  await node(project, "further.js");
  await assertCounterLasts(project, port + 3, commands);
}

/** N280: counts on three processes of the Raft guide, kills the leader meanwhile, then all, and starts them again to replace a disk. */
async function assertCounterLasts(cwd: string, port: number, commands: number): Promise<void> {
  const urls = [1, 2, 3].map((id) => `http://127.0.0.1:${port + id}`);
  const withMembers = async (use: (children: ChildProcess[]) => Promise<unknown>) => {
    const children = ["1", "2", "3"].map((id) =>
      spawn(process.execPath, ["counter.js", id], { cwd, stdio: ["pipe", "pipe", "pipe", "ipc"] }),
    );
    for (const { stderr } of children) stderr?.pipe(process.stderr);
    const ended = Promise.all(children.map((child) => once(child, "close")));
    await use(children).finally(() => {
      for (const child of children) child.kill("SIGKILL");
      return ended;
    });
  };
  const outcomes: (number | string)[] = [];
  const count = async (child: ChildProcess, times: number): Promise<string> => {
    child.send(times);
    const [{ results, role }] = await once(child, "message", {
      signal: AbortSignal.timeout(90_000),
    });
    outcomes.push(...results);
    return role;
  };
  await withMembers(async (children) => {
    for (const url of urls) {
      await eventually("a member answers", async () => (await fetch(url)).ok);
      outcomes.push(Number(await (await fetch(url, { method: "POST" })).text()));
    }
    const leader = await eventually("a member leads", async () => {
      const roles = await Promise.all(children.map((child) => count(child, 0)));
      return children[roles.indexOf("leader")] ?? false;
    });
    const followers = children.filter((child) => child !== leader);
    const burst = () => Promise.all(followers.map((child) => count(child, 10_000)));
    leader.send("crash");
    await count(leader, 0);
    await burst();
    assert.ok(outcomes.includes("unknown"), "the leader's death interrupted no command");
    do await burst();
    while (outcomes.length < commands);
  });
  const counts = outcomes.filter((outcome) => outcome !== "unknown");
  const [confirmed, sent] = [counts.length, outcomes.length];
  assert.ok(counts.every(Number.isInteger), "a command that did not happen was not retried");
  assert.equal(new Set(counts).size, confirmed);
  assert.ok(confirmed > sent / 2, `only ${confirmed} of ${sent} commands were confirmed`);
  rmSync(join(cwd, "counter-3"), { recursive: true });
  await withMembers(async (children) => {
    await replaceThird(children, `${urls[2]}`);
    for (const url of urls) {
      const found = await eventually("a member answers", async () => {
        const response = await fetch(url);
        return response.ok && Number(await response.text());
      });
      assert.ok(confirmed <= found && found <= sent, `${found} of ${confirmed} commands`);
    }
  });
}

/** The steps of the guide, once member 3 has been started with an empty directory. */
async function replaceThird(children: readonly ChildProcess[], url: string): Promise<void> {
  let printed = "";
  for (const stream of children.flatMap(({ stderr, stdout }) => [stderr, stdout]))
    stream?.on("data", (chunk) => {
      printed += chunk;
    });
  const type = (line: string): Promise<unknown> => {
    children[0]?.stdin?.write(`${line}\n`);
    return eventually(line, () => printed.includes(`${line}: done`));
  };
  await eventually("member 3 says what it waits for", () => printed.includes("call remove(3)"));
  await type("remove 3");
  await eventually("member 3 has joined", async () => (await fetch(url)).ok);
  await type("promote 3");
}
