/** The examples of the last release's manual, against an install of this tree. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePortRow, needs } from "@caucus/base/testing";
import { LAST_RELEASE, withCluster } from "@caucus/cli/testing";
import { withInstalled } from "../src/installed.ts";
import { fixturesOf, ROOT, run } from "../src/releases.ts";

const { version } = LAST_RELEASE;
const FOLDER = join(fixturesOf(version), "examples");
const STRICT = ["--strict", "--module", "nodenext", "--target", "es2023", "--types", "node"];
const SHELL = `set -eu
curl() { command curl -sS --fail-with-body "$@"; }
npx() { shift; "${process.execPath}" node_modules/caucus/bin/caucus.js "$@"; }
`;

/** What each example that ends by itself prints. They share one cluster, in this order. */
const PRINTED = {
  "readme.ts": /^world\n$/,
  "first-program.js": /^blue\n$/,
  "failover.test.ts": /pass 1\n/,
  "secured.ts": /^blue\n$/,
  "start-node.ts": /^blue\n$/,
  "chitchat.ts": /^b: sky is blue\n$/,
  "keys.sh": /green.*"value":"blue".*"count":2.*"succeeded":true.*"succeeded":false/s,
  "recipes.js": /^20\n$/,
  "client.ts": /^resize /,
  "services.ts": /^$/,
  "locks.sh": /^only one of us runs this\n.*"value":"10.0.0.8:80"/s,
};
/** The counters serve until they are stopped. These are the arguments of their processes. */
const COUNTERS = { "raft-driver.js": [[]], "start-raft.ts": [["1"], ["2"], ["3"]] };

test(`the examples of ${version} compile and run`, needs("bash", "curl"), (t) =>
  withInstalled(ROOT, (project) =>
    withCluster({ size: 1, ports: "shared" }, async (cluster) => {
      const endpoint = `http://${cluster.node(1).apiAddress}`;
      const names = readdirSync(FOLDER);
      assert.deepEqual(new Set(names), new Set(Object.keys({ ...PRINTED, ...COUNTERS })));
      const port = await freePortRow(7);
      for (const name of names) writeFileSync(join(project, name), placed(name, endpoint, port));
      const typed = names.filter((name) => name.endsWith(".ts"));
      const compiler = [join(ROOT, "node_modules/typescript/bin/tsc"), ...STRICT, ...typed];
      await run(process.execPath, compiler, { cwd: project }).catch((error) =>
        assert.fail(error.stdout),
      );
      // A runner that finds NODE_TEST_CONTEXT reports to ours, and prints nothing.
      const env = ["-u", "NODE_TEST_CONTEXT", `CAUCUS_ENDPOINT=${endpoint}`];
      for (const [name, printed] of Object.entries(PRINTED)) {
        await t.test(name, async () => {
          const program = name.endsWith(".sh") ? "bash" : process.execPath;
          const options = { cwd: project, timeout: 120_000 };
          assert.match(await run("env", [...env, program, compiled(name)], options), printed);
        });
      }
      for (const [name, processes] of Object.entries(COUNTERS))
        await t.test(name, () => assertCounts(project, compiled(name), processes, port + 3));
    }),
  ),
);

const compiled = (name: string) => name.replace(/\.ts$/, ".js");

/** The example with free ports. One pass, because a new port may contain an old one. */
function placed(name: string, endpoint: string, port: number): string {
  const ports: Record<string, number> = { 10001: port, 7000: port, 8000: port + 3 };
  const code = readFileSync(join(FOLDER, name), "utf8").replace(
    /http:\/\/127\.0\.0\.1:1000\d|\b(10001|[78]000)\b/g,
    (old) => `${ports[old] ?? endpoint}`,
  );
  if (name === "recipes.js") return `${code}console.log(pageSize());\nconfig.close();\n`;
  return name.endsWith(".sh") ? SHELL + code : code;
}

async function assertCounts(cwd: string, file: string, processes: string[][], port: number) {
  const children = processes.map((args) =>
    spawn(process.execPath, [file, ...args], { cwd, stdio: ["pipe", "ignore", "inherit"] }),
  );
  const ended = Promise.all(children.map((child) => once(child, "close")));
  const urls = [1, 2, 3].map((id) => `http://127.0.0.1:${port + id}`);
  try {
    await eventually("a member counts", async () => {
      for (const url of urls) if ((await fetch(url, { method: "POST" })).ok) return true;
      return false;
    });
    for (const url of urls)
      await eventually(
        "all have the count",
        async () => Number(await (await fetch(url)).text()) > 0,
      );
  } finally {
    for (const child of children) child.kill("SIGKILL");
    await ended;
  }
}
