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

const urlOf = (path) => new URL(path, import.meta.url);
const SOURCE = urlOf("../src/main.ts");
const isCheckout = existsSync(SOURCE);
const BUILT = isCheckout ? "../../../dist/node_modules/@caucus/cli/" : "../";
/** The same program as one file, which starts faster (tools/src/build/bundle-cli.ts). */
const BUNDLE = urlOf(`${BUILT}bundle/caucus.js`);
/** The same for `caucus node`, and what V8 has compiled of it. */
const NODE_BUNDLE = urlOf(`${BUILT}bundle/node.js`);
// V8 accepts code that another patch release of Node.js has compiled, and then crashes.
const NODE_CODE = urlOf(
  `${BUILT}bundle/node-${process.version}-${process.versions.v8}-${process.platform}-${process.arch}.cache`,
);

/** When a file was written; -Infinity if it does not exist, also if its path leads through a file. */
const writtenMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? -Infinity;

/** Whether a checkout has no build, or a source or library has changed since. A folder changes when it loses a file. */
function isStale() {
  const root = `${import.meta.dirname}/../../..`;
  const builtMs = writtenMs(`${root}/dist/.built`);
  const hasChanged = (folder) =>
    writtenMs(folder) > builtMs ||
    readdirSync(folder, { withFileTypes: true }).some((entry) =>
      entry.isDirectory()
        ? hasChanged(`${folder}/${entry.name}`)
        : !entry.name.endsWith(".test.ts") && writtenMs(`${folder}/${entry.name}`) > builtMs,
    );
  return (
    writtenMs(`${root}/node_modules/.package-lock.json`) > builtMs ||
    readdirSync(`${root}/packages`)
      .map((name) => `${root}/packages/${name}/src`)
      .some((folder) => existsSync(folder) && hasChanged(folder))
  );
}

function runNodeBundle() {
  const { Script } = process.getBuiltinModule("node:vm");
  const cachedData = existsSync(NODE_CODE) ? readFileSync(NODE_CODE) : undefined;
  const options = { filename: NODE_BUNDLE.href, cachedData };
  return new Script(readFileSync(NODE_BUNDLE, "utf8"), options).runInThisContext()(
    NODE_BUNDLE.href,
  );
}

if (isCheckout && (process.sourceMapsEnabled || isStale())) {
  await import(SOURCE.href);
} else if (process.argv[2] === "node" && !process.sourceMapsEnabled) {
  await runNodeBundle();
} else {
  await import(BUNDLE.href);
}
