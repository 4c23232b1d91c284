import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { CAUCUS_BIN } from "../testing/caucus-process.ts";
import { scratchFolder } from "../testing/index.ts";

const SOURCE = "packages/cli/src/main.ts";
const BUILT = "dist/node_modules/@caucus/cli";
const BUNDLE = `${BUILT}/bundle/caucus.js`;
const NODE_BUNDLE = `${BUILT}/bundle/node.js`;
const NODE_CODE = `${BUILT}/bundle/node-${process.version}-${process.versions.v8}-${process.platform}-${process.arch}.cache`;
const BUILD = [BUNDLE, NODE_BUNDLE, NODE_CODE, "dist/.built"];

/** Runs the command of `folder` beside files that print their names, the oldest first. */
function runBeside(files: readonly string[], command = "node", folder = "packages/cli"): string {
  using root = mkdtempDisposableSync(join(tmpdir(), "caucus-test-"));
  cpSync(dirname(CAUCUS_BIN), join(root.path, folder, "bin"), { recursive: true });
  for (const [seconds, file] of files.entries()) {
    const path = join(root.path, file);
    const isNew = !existsSync(dirname(path));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `process.stdout.write("${file}"); () => {}`);
    utimesSync(path, seconds, seconds);
    utimesSync(dirname(path), 0, isNew ? seconds : 0);
  }
  const ran = spawnSync(process.execPath, [join(root.path, folder, "bin/caucus.js"), command]);
  return `${ran.status} ${ran.stdout}${ran.stderr}`;
}

test("a checkout runs its bundles, but its sources if they or a library have changed since the build", () => {
  assert.equal(runBeside([SOURCE, ...BUILD], "kv"), `0 ${BUNDLE}`);
  assert.equal(runBeside([SOURCE, ...BUILD]), `0 ${NODE_BUNDLE}`, "even if V8 can't use the code");
  for (const changed of ["packages/raft/src/log.ts", "node_modules/.package-lock.json", SOURCE])
    assert.equal(runBeside([SOURCE, ...BUILD, changed]), `0 ${SOURCE}`, changed);
  for (const harmless of ["packages/.DS_Store", "packages/cli/src/main.test.ts"])
    assert.equal(runBeside([SOURCE, ...BUILD, harmless]), `0 ${NODE_BUNDLE}`, harmless);
});

test("a checkout runs its sources if no build has ended", () => {
  assert.equal(runBeside([SOURCE]), `0 ${SOURCE}`);
  assert.equal(runBeside([SOURCE, BUNDLE, NODE_BUNDLE]), `0 ${SOURCE}`);
});

test("an install runs its bundles, whatever their dates", () => {
  assert.equal(runBeside([NODE_BUNDLE, `${BUILT}/src/main.js`], "node", BUILT), `0 ${NODE_BUNDLE}`);
});

test("only the Node.js that has compiled a node's code is given that code", (t) => {
  const root = scratchFolder(t);
  cpSync(dirname(CAUCUS_BIN), join(root, BUILT, "bin"), { recursive: true });
  mkdirSync(dirname(join(root, NODE_BUNDLE)), { recursive: true });
  assert.ok(existsSync(join(CAUCUS_BIN, "../../../..", NODE_CODE)), "the build uses this name");
  for (const file of [NODE_BUNDLE, NODE_CODE]) writeFileSync(join(root, file), "");
  const getsCode = (change: string): string => {
    const spy = `${change}; process.getBuiltinModule("vm").Script = function (_, { cachedData }) {
      return { runInThisContext: () => () => process.stdout.write(String(cachedData !== undefined)) } }`;
    const args = [
      `--import=data:text/javascript,${spy}`,
      join(root, BUILT, "bin/caucus.js"),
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

test("V8 accepts the cached code of the build, which has that of requests", () => {
  const [bundle, code] = [NODE_BUNDLE, NODE_CODE].map((path) =>
    join(CAUCUS_BIN, "../../../..", path),
  );
  const program = `const [text, cachedData] = process.argv.slice(1).map((path) => fs.readFileSync(path));
    console.log(new vm.Script(String(text), { cachedData }).cachedDataRejected)`;
  const ran = spawnSync(process.execPath, ["-e", program, `${bundle}`, `${code}`]);
  assert.equal(`${ran.stdout}`, "false\n");
  // The cache has the texts of the functions that have run, and this one ends a range of etcd.
  assert.ok(readFileSync(`${code}`).includes("contradicts a scan"));
});

test("the modules of a node's bundle leave V8 room for the shapes of other objects", () => {
  // Before a full collection has freed them, no further shape with one property would be shared.
  const program = `const make = () => Object.assign({ first_of_this_test: 1 }, { second: 2 });
    process.on("exit", () => console.log("shared:", %HaveSameMap(make(), make())));
    process.argv = [process.execPath, "caucus", "node", "--help"];
    vm.runInThisContext(fs.readFileSync(new URL(process.env.BUNDLE), "utf8"))(process.env.BUNDLE);`;
  const BUNDLE = pathToFileURL(join(CAUCUS_BIN, "../../../..", NODE_BUNDLE)).href;
  const flags = ["--allow-natives-syntax", "--initial-old-space-size=512"];
  const ran = spawnSync(process.execPath, [...flags, "-e", program], { env: { BUNDLE } });
  assert.match(`${ran.stdout}${ran.stderr}`, /^shared: true$/m);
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
