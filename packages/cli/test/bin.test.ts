import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { CAUCUS_BIN } from "../testing/caucus-process.ts";
import { scratchFolder } from "../testing/index.ts";

const MAIN = "cli/dist/src/main.js";
const BUNDLE = "cli/dist/bundle/caucus.js";
const NODE_BUNDLE = "cli/dist/bundle/node.js";
const NODE_CODE = `cli/dist/bundle/node-${process.version}-${process.versions.v8}-${process.platform}-${process.arch}.cache`;
const COMPILED = "client/dist/tsconfig.tsbuildinfo";

/** Runs bin/caucus.js beside files that print their names, the oldest first. */
function runBeside(...files: readonly string[]): string {
  const packages = mkdtempSync(join(tmpdir(), "caucus-test-"));
  try {
    cpSync(dirname(CAUCUS_BIN), join(packages, "cli/bin"), { recursive: true });
    for (const [seconds, file] of files.entries()) {
      const path = join(packages, file);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, `process.stdout.write("${file}"); () => {}`);
      utimesSync(path, seconds, seconds);
    }
    const ran = spawnSync(process.execPath, [join(packages, "cli/bin/caucus.js"), "node"]);
    return `${ran.status} ${ran.stdout}${ran.stderr}`;
  } finally {
    rmSync(packages, { recursive: true });
  }
}

test("bin/caucus.js says what to run when nothing is built", () => {
  assert.equal(runBeside(), "1 caucus: not built yet; run npm run build first\n");
});

test("bin/caucus.js starts the bundle, unless the compiler has run since it was made", () => {
  assert.equal(runBeside(BUNDLE, MAIN), `0 ${BUNDLE}`, "as npm installs it");
  assert.equal(runBeside(MAIN, COMPILED, BUNDLE), `0 ${BUNDLE}`);
  assert.equal(runBeside(MAIN, BUNDLE, COMPILED), `0 ${MAIN}`);
  assert.equal(runBeside(MAIN, COMPILED), `0 ${MAIN}`);
});

test("a node starts from its own bundle, even if V8 can't use the compiled code, but never from an old one", () => {
  const built = [MAIN, NODE_BUNDLE, BUNDLE, NODE_CODE];
  assert.equal(runBeside(...built), `0 ${NODE_BUNDLE}`);
  assert.equal(runBeside(...built, "raft/dist/tsconfig.tsbuildinfo"), `0 ${BUNDLE}`);
});

test("a node starts although a file lies among the packages", () => {
  assert.equal(runBeside(MAIN, NODE_BUNDLE, BUNDLE, ".DS_Store"), `0 ${NODE_BUNDLE}`);
});

test("only the Node.js that has compiled a node's code is given that code", (t) => {
  const packages = scratchFolder(t);
  cpSync(dirname(CAUCUS_BIN), join(packages, "cli/bin"), { recursive: true });
  mkdirSync(dirname(join(packages, NODE_BUNDLE)), { recursive: true });
  assert.ok(existsSync(join(CAUCUS_BIN, "../../..", NODE_CODE)), "the build uses this name");
  for (const file of [NODE_BUNDLE, NODE_CODE]) writeFileSync(join(packages, file), "");
  const getsCode = (change: string): string => {
    const spy = `${change}; process.getBuiltinModule("vm").Script = function (_, { cachedData }) {
      return { runInThisContext: () => () => process.stdout.write(String(cachedData !== undefined)) } }`;
    const args = [
      `--import=data:text/javascript,${spy}`,
      join(packages, "cli/bin/caucus.js"),
      "node",
    ];
    return String(spawnSync(process.execPath, args).stdout);
  };
  assert.equal(getsCode(""), "true");
  for (const name of ["version", "arch", "platform"])
    assert.equal(
      getsCode(`Object.defineProperty(process, "${name}", { value: "other" })`),
      "false",
    );
});

test("the command refuses an older Node.js, and names the one that it needs", () => {
  const runOn = (version: string) => {
    const claim = `Object.defineProperty(process.versions, "node", { value: "${version}" })`;
    const args = [`--import=data:text/javascript,${claim}`, CAUCUS_BIN, "--version"];
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
    return [status, stderr];
  };
  for (const old of ["24.18.1", "26.0.0"])
    assert.deepEqual(runOn(old), [5, `caucus: Node.js 26.1 or newer is needed; this is ${old}\n`]);
  for (const version of ["26.1.0", "27.0.0"]) assert.deepEqual(runOn(version), [0, ""]);
});
