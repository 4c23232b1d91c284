import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempDisposableSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { bundlesIn, bundleTrace, eventually, freePorts } from "@caucus/base/testing";
import { COMMANDS } from "../src/commands.ts";
import { knownVariables } from "../src/known-variables.ts";
import { CAUCUS_BIN, startProgram } from "../testing/caucus-process.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";

const main = fileURLToPath(new URL("../src/main.ts", import.meta.url));

function packagesLoadedBy(...argv: readonly string[]): Promise<ReadonlySet<string>> {
  return packagesLoadedIn((env) => promisify(execFile)(process.execPath, [main, ...argv], { env }));
}

/** The packages that a process loads, according to the coverage report of V8. */
async function packagesLoadedIn(
  run: (env: NodeJS.ProcessEnv) => Promise<unknown>,
): Promise<ReadonlySet<string>> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "caucus-loaded-"));
  const directory = temporary.path;
  await run({ ...process.env, NODE_V8_COVERAGE: directory });
  // That of the main thread.
  const report = readdirSync(directory).find((name) => name.endsWith("-0.json")) ?? "";
  const { result } = JSON.parse(readFileSync(join(directory, report), "utf8")) as {
    readonly result: readonly { readonly url: string }[];
  };
  // The defaults of a package are numbers for the flags, and import nothing else of it.
  const urls = result.map(({ url }) => url).filter((url) => !url.endsWith("etcd/src/defaults.ts"));
  return new Set(urls.flatMap((url) => /(?:packages|node_modules)\/([^/]+)/.exec(url)?.[1] ?? []));
}

test("a command that asks a cluster loads no node, no server and no parser of files", async () => {
  assert.deepEqual([...(await packagesLoadedBy("kv", "get", "--help"))].sort(), [
    "base",
    "cli",
    "cli-base",
    "client",
    "eventsource-parser",
  ]);
  assert.deepEqual([...(await packagesLoadedBy("import", "--help"))].sort(), [
    "base",
    "cli",
    "cli-base",
    "client",
    "eventsource-parser",
    "migrate",
  ]);
  assert.ok((await packagesLoadedBy("node", "--help")).has("http"), "this test sees nothing");
});

test("no documented variable makes a client command load the server", async () => {
  const pages = ["operating/configuration", "reference/commands"].map((page) =>
    readFileSync(new URL(`../../../docs/${page}.md`, import.meta.url), "utf8"),
  );
  const known = await knownVariables(COMMANDS);
  const documented: string[] = pages.join().match(/\bCAUCUS_[A-Z_]+\b/g) ?? [];
  assert.ok(documented.includes("CAUCUS_DATA_DIR") && known.includes("CAUCUS_DATA_DIR"));
  const names = [...known, ...documented, "CAUCUS_OF_A_SCRIPT"];
  const variables = Object.fromEntries(names.map((name) => [name, "1"]));
  for (const command of ["kv get k", "lease list", "members", "status", "service list"]) {
    // These values make the command fail, but only after it has judged the names.
    const loaded = await packagesLoadedIn(
      (env) =>
        startProgram(process.execPath, [CAUCUS_BIN, ...command.split(" ")], {
          ...env,
          ...variables,
        }).ended,
    );
    assert.ok(loaded.has("cli"), "this test sees nothing");
    for (const server of ["daemon", "node", "kv", "storage", "server", "http", "fastify"])
      assert.ok(!loaded.has(server), `caucus ${command} loads ${server}`);
  }
});

test("a command that runs nodes in other processes loads no server itself", async () => {
  for (const argv of [
    ["cluster", "status", "--help"],
    ["demo", "--help"],
  ]) {
    const loaded = await packagesLoadedBy(...argv);
    assert.ok(loaded.has("cli"), "this test sees nothing");
    for (const server of ["fastify", "@grpc", "rpc", "storage"]) {
      assert.ok(!loaded.has(server), `caucus ${argv.join(" ")} loads ${server}`);
    }
  }
});

async function packagesOfNode(folder: string, ...flags: string[]): Promise<ReadonlySet<string>> {
  const { argv } = await singleNode(folder);
  return await packagesLoadedIn(async (env) => {
    await using node = startProgram(process.execPath, [main, ...argv, ...flags], env);
    await node.saw(/listening on/);
    node.child.kill("SIGTERM");
    await node.ended;
  });
}

test("a node without --etcd-addr does not load the etcd API", async (t) => {
  const loaded = await packagesOfNode(scratchFolder(t));
  assert.ok(loaded.has("server"), "this test sees nothing");
  assert.ok(!loaded.has("etcd"));
});

test("a node loads one library for protobuf, and none for gRPC", async (t) => {
  const [port] = await freePorts(1);
  const loaded = await packagesOfNode(scratchFolder(t), `--etcd-addr=127.0.0.1:${port}`);
  assert.deepEqual(
    ["etcd", "@bufbuild", "@grpc", "protobufjs", "@protobufjs"].filter((name) => loaded.has(name)),
    ["etcd", "@bufbuild"],
  );
});

test("a member and its writer thread start from bundles, unless source maps are asked for", async (t) => {
  const bundlesWith = async (...flags: string[]) => {
    const [port = 0] = await freePorts(1);
    const argv = [...flags, ...bundleTrace(CAUCUS_BIN, scratchFolder(t), port)];
    return bundlesIn((await promisify(execFile)(process.execPath, argv)).stdout);
  };
  assert.deepEqual(await bundlesWith(), ["node", "writer"]);
  assert.deepEqual(await bundlesWith("--enable-source-maps"), []);
});

/** Prints the modules that a reader thread loads, and that it has answered a job. */
const READER_TRACE = `
import { writeSync } from "node:fs";
import { registerHooks } from "node:module";
import { parentPort } from "node:worker_threads";
if (process.argv[1].includes("reader-thread")) {
  registerHooks({ load: (url, context, next) => (writeSync(1, "loads " + url + "\\n"), next(url, context)) });
  const post = parentPort.postMessage.bind(parentPort);
  parentPort.postMessage = (reply, moved) => (writeSync(1, "reader " + reply.kind + "\\n"), post(reply, moved));
}`;

test("a reader thread finds the tasks and formats of each API in its bundle", async (t) => {
  const { address, argv } = await singleNode(scratchFolder(t));
  const trace = `--import=data:text/javascript,${encodeURIComponent(READER_TRACE)}`;
  await using node = startProgram(
    process.execPath,
    [trace, CAUCUS_BIN, ...argv, "--gossip-look-ms=0"],
    process.env,
  );
  let output = "";
  node.child.stdout?.on("data", (chunk) => {
    output += chunk;
  });
  const ask = async (path: string, init?: RequestInit) => {
    const response = await fetch(`http://${address}${path}`, init);
    await response.arrayBuffer();
    return response.ok;
  };
  await eventually("the node is ready", () => ask("/readyz").catch(() => false));
  let round = 0;
  for (const list of ["/api/kv?prefix=", "/v1/kv/"]) {
    const before = output.split("reader returned").length;
    await eventually(`a reader serves ${list}`, async () => {
      const prefix = `${round++}/`;
      for (const key of ["a", "b", "c"])
        assert.ok(
          await ask(`/api/kv/${prefix}${key}`, { method: "PUT", body: "v".repeat(200_000) }),
        );
      assert.ok(await ask(`${list}${prefix}${list.includes("?") ? "" : "?recurse"}`));
      return output.split("reader returned").length > before;
    });
  }
  const loaded = output.match(/(?<=^loads .*@caucus\/).*/gm);
  assert.deepEqual(loaded, ["storage/src/readers/reader-thread.js"]);
});
