#!/usr/bin/env node
/** Committed, unlike dist/, so that npm can link the command before the first build. */

// Without a listener, SIGUSR1 opens a debugger, through which every local user can run code here.
// --disable-sigusr1 would not do: it blocks the signal, which `caucus lock` must pass on.
process.on("SIGUSR1", () => {});

// npm only warns of `engines`, and an older Node.js could fail long after the start.
const [major, minor] = process.versions.node.split(".").map(Number);
if (major < 26 || (major === 26 && minor < 1)) {
  process.stderr.write(
    `caucus: Node.js 26.1 or newer is needed; this is ${process.versions.node}\n`,
  );
  process.exit(5);
}

// The signal may have come while Node.js was starting, and another thread may still be acting on it.
const nodeOptions = `${process.execArgv} ${process.env.NODE_OPTIONS}`;
if (process.features.inspector && !/--inspect(?![-_]port)/.test(nodeOptions)) {
  const { close } = process.getBuiltinModule("node:inspector");
  close();
  setTimeout(close, 100).unref();
}

// An import would load all that node:fs can do, streams included.
const { existsSync, readdirSync, readFileSync, statSync } = process.getBuiltinModule("node:fs");

// The system ends process 1, as in a container, by no signal that it does not handle.
if (process.pid === 1) {
  const signals = Object.entries({ SIGINT: 2, SIGTERM: 15 });
  // Node.js catches each of the two once, so one that it has stopped catching has already come.
  const status = existsSync("/proc/self/status") ? readFileSync("/proc/self/status", "latin1") : "";
  const caught = Number.parseInt(/^SigCgt:.*(\w{4})$/m.exec(status)?.[1] ?? "0", 16);
  const come = signals.filter(([, number]) => (caught & (1 << (number - 1))) === 0);
  if (come.length === 1) process.exit(128 + come[0][1]);
  for (const [name, number] of signals) {
    process.on(name, () => {
      if (process.listenerCount(name) === 1) process.exit(128 + number);
    });
  }
}

// If a full collection finds no pending tick, V8 forgets their shape, and from then on makes each of
// them five times as slowly. Streams need several for each request and frame. So one is kept.
if (process.argv[2] === "node") {
  process.nextTick(() => {
    const { executionAsyncResource } = process.getBuiltinModule("node:async_hooks");
    globalThis[Symbol("a tick")] = executionAsyncResource();
  });
}

const MAIN = "../dist/src/main.js";
/** The same program, which starts faster (tools/src/bundle-cli.ts). */
const BUNDLE = "../dist/bundle/caucus.js";
/** The same for `caucus node`, and what V8 has compiled of it. The package on its own lacks them. */
const NODE_BUNDLE = "../dist/bundle/node.js";
// V8 accepts code that another patch release of Node.js has compiled, and then crashes.
const NODE_CODE = `../dist/bundle/node-${process.version}-${process.versions.v8}-${process.platform}-${process.arch}.cache`;

const urlOf = (path) => new URL(path, import.meta.url);

/** When a file was written; -Infinity if it does not exist, also if its path leads through a file. */
const writtenMs = (path) => statSync(urlOf(path), { throwIfNoEntry: false })?.mtimeMs ?? -Infinity;

/** In a checkout, the compiler or npm may have run alone since a bundle was made. */
const isCurrent = (bundle, packages) =>
  packages.every(
    (name) => writtenMs(bundle) > writtenMs(`../../${name}/dist/tsconfig.tsbuildinfo`),
  );

const hasNodeBundle = () =>
  writtenMs(NODE_BUNDLE) > writtenMs("../../../node_modules/.package-lock.json") &&
  isCurrent(NODE_BUNDLE, readdirSync(urlOf("../..")));

function runNodeBundle() {
  const { Script } = process.getBuiltinModule("node:vm");
  const url = urlOf(NODE_BUNDLE);
  const cachedData = existsSync(urlOf(NODE_CODE)) ? readFileSync(urlOf(NODE_CODE)) : undefined;
  const options = { filename: url.href, cachedData };
  return new Script(readFileSync(url, "utf8"), options).runInThisContext()(url.href);
}

if (process.argv[2] === "node" && !process.sourceMapsEnabled && hasNodeBundle()) {
  await runNodeBundle();
} else if (isCurrent(BUNDLE, ["base", "client", "cli-base", "daemon", "migrate", "cli"])) {
  await import(BUNDLE);
} else if (writtenMs(MAIN) > -Infinity) {
  await import(MAIN);
} else {
  process.stderr.write("caucus: not built yet; run npm run build first\n");
  process.exitCode = 1;
}
