import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { after, test } from "node:test";
import { needs } from "@caucus/base/testing";

const SCRIPT = resolve(import.meta.dirname, "../src/run-tests.ts");

const project = mkdtempSync(join(tmpdir(), "caucus-run-tests-"));
after(() => rmSync(project, { recursive: true, force: true }));

const PASSES = 'import { test } from "node:test"; test("holds", () => {});';
const FAILS =
  'import { test } from "node:test"; test("breaks", () => { throw new Error("why"); });';

write("package.json", '{ "type": "module", "workspaces": ["a"] }');
writeTest("good", PASSES);
writeTest("bad", FAILS);
writeTest("leaking", FAILS.replace("throw", "setInterval(() => {}, 1_000); throw"));
writeTest("crash", 'throw new Error("at load");');
writeTest(
  "late",
  PASSES.replace("{})", '{ setTimeout(() => { throw new Error("reset"); }, 1); })'),
);
writeTest("slow.long", PASSES);
for (const name of ["piece-1", "piece-3"]) writeTest(`${name}.long`, PASSES);
writeTest("piece-2.long", FAILS);
writeTest("lacking", PASSES.replace("()", `${JSON.stringify(needs("no-such-program"))}, ()`));
writeTest(
  "cluster",
  `import { test } from "node:test";
  import { withCluster } from "${new URL("../../packages/cli/testing/index.ts", import.meta.url)}";
  test("breaks", () => withCluster({ size: 1 }, async (cluster) => {
    cluster.keepOnFailure("history", () => [{ put: 1 }]);
    throw new Error("why");
  }));`,
);
writeTest(
  "hung.long",
  `import { test } from "node:test";
  import { withCluster } from "${new URL("../../packages/cli/testing/index.ts", import.meta.url)}";
  const running = Promise.withResolvers();
  void withCluster({ size: 1 }, () => new Promise(running.resolve));
  await running.promise;
  test("hangs", { timeout: 1 }, () => new Promise(() => {}));`,
);
writeTest("options.long", PASSES.replace("{})", "console.log(process.execArgv.join()))"));

function writeTest(name: string, text: string): void {
  write(`a/src/${name}.test.ts`, text);
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), text);
}

function runTests(...args: string[]) {
  return runWith({ CI: "" }, ...args);
}

function runWith(variables: object, ...args: string[]) {
  // The runner refuses to run inside a test, which it recognizes by this variable.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const options = { cwd: project, env: { ...env, ...variables }, encoding: "utf8" } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [SCRIPT, ...args], options);
  return { status, output: stdout + stderr };
}

test("passing files end with 0, totals and the slowest files", () => {
  const { status, output } = runTests("good", "--verbose");
  assert.equal(status, 0, output);
  assert.match(output, /✔ holds/);
  assert.match(output, /^# pass 1$/m);
  assert.match(output, /^# fail 0$/m);
  assert.match(output, /^ +\d+\.\d s {2}a\/src\/good\.test\.ts$/m);
});

test("outside of CI, a run shows its progress and its failures, and no test that has passed", () => {
  const { output } = runTests("good", "bad");
  assert.match(output, /^100 % after \d+ s: 2 run, 1 failed$/m);
  assert.match(output, /^✖ breaks\n {2}Error: why\n +at .*bad\.test\.ts/m);
  assert.doesNotMatch(output, /holds/);
  const inCi = runWith({ CI: "true" }, "good").output;
  assert.match(inCi, /✔ holds/);
  assert.match(inCi, /^ℹ pass 1$/m);
});

test("the summary says where a failed cluster has left its logs and records", () => {
  const file = join(project, "kept-failures");
  runWith({ TEST_FAILURES_FILE: file, TMPDIR: project }, "cluster");
  const [, folder = ""] = /are kept in (.*)/.exec(readFileSync(file, "utf8")) ?? [];
  assert.equal(readFileSync(join(folder, "history.ndjson"), "utf8"), '{"put":1}\n');
  assert.match(readFileSync(join(folder, "node-1.log"), "utf8"), /leader/);
});

test("a long test that hangs ends its file, and its cluster leaves its logs", () => {
  const { output, status } = runWith({ CI: "", TMPDIR: project }, "--long", "hung");
  assert.equal(status, 1);
  assert.match(output, /^FAILURE hangs: test timed out/m);
  const [, folder = ""] = /are kept in (.*)/.exec(output) ?? [];
  assert.match(readFileSync(join(folder, "node-1.log"), "utf8"), /leader/);
});

test("a long test has a quarter of an hour", () => {
  assert.match(runTests("--long", "--verbose", "options").output, /timeout=900000(?!.*timeout=0)/);
});

test("a failing test ends with 1", () => {
  const { status, output } = runTests("good", "bad");
  assert.equal(status, 1);
  assert.match(output, /^# pass 1$/m);
  assert.match(output, /^# fail 1$/m);
});

test("the summary gives the cause of each failure, also of an error that comes after its test", () => {
  const file = join(project, "failures");
  runWith({ TEST_FAILURES_FILE: file }, "bad");
  assert.equal(readFileSync(file, "utf8"), "FAILURE breaks: why\n");
  const { output, status } = runTests("late");
  assert.equal(status, 1);
  assert.match(output, /^FAILURE .*"holds".*Error: reset/m);
  assert.match(
    output,
    /^FAILURE .*late\.test\.ts: its process ended with 1; the last test to begin was "holds"$/m,
  );
});

test("what a failed test leaves open does not hold up the run", () => {
  const { status, output } = runTests("leaking");
  assert.equal(status, 1);
  assert.match(output, /a test has failed, and these are still open: .*Timeout/);
  assert.match(output, /^FAILURE breaks: why$/m);
});

test("a file that does not even load ends with 1", () => {
  const { status, output } = runTests("crash");
  assert.equal(status, 1);
  assert.match(output, /at load/);
});

test("long tests run only when asked for", () => {
  assert.equal(runTests("slow").status, 1);
  const { status, output } = runTests("--long", "slow");
  assert.equal(status, 0);
  assert.match(output, /^# pass 1$/m);
});

test("nothing to run is an error, and so is an unknown option", () => {
  assert.match(runTests("no-such-path").output, /no test file matches/);
  assert.match(runTests("--nope").output, /unknown option --nope/);
});

test("a test that lacks a program is listed and skipped, and fails the run in CI", () => {
  const [local, ci] = ["", "true"].map((CI) => runWith({ CI }, "lacking"));
  const isStrict = process.platform === "linux" && process.arch === "x64";
  assert.deepEqual([local?.status, ci?.status], [0, isStrict ? 1 : 0]);
  assert.match(`${local?.output}`, /they need:\n {2}not installed: no-such-program \(1 test\)\n\n/);
  assert.match(`${ci?.output}`, /not installed: no-such-program \(1 test\)\n {4}holds\n/);
});

test("a run with --minutes says what is left, and the next goes on there", () => {
  const piece = () => {
    const { status, output } = runTests("--long", "--minutes", "0.0001", "--jobs=1", "piece");
    const left = [...output.matchAll(/^(not run|failed): a\/src\/piece-(\d)/gm)];
    return [
      status,
      ...left.map(([, state, number]) => (state === "failed" ? `${number} (failed)` : number)),
    ];
  };
  assert.deepEqual(piece(), [0, "2", "3"]);
  assert.deepEqual(piece(), [1, "3", "2 (failed)"]);
  assert.deepEqual(piece(), [0, "2 (failed)"]);
  writeTest("piece-2.long", PASSES);
  assert.deepEqual(piece(), [0]);
  assert.deepEqual(piece(), [0, "2", "3"]);
});

test("a run with --minutes counts the files that are left, if they are too many to list", () => {
  for (let number = 0; number < 22; number++) writeTest(`many-${number}.long`, PASSES);
  const { output } = runTests("--long", "--minutes", "0.0001", "--jobs=1", "many-");
  assert.deepEqual(output.match(/^not run: .*/gm), ['not run: 21 files of "long"']);
});

test(
  "the commit picks the turn, the run prints it, and --turn chooses another",
  needs("git"),
  () => {
    writeTest("turn", PASSES.replace('"holds"', '"has turn " + process.env.TEST_TURN'));
    const turnOf = (...args: string[]) => {
      const { output } = runTests("turn", "--verbose", ...args);
      const [, turn] = /^Samples take turn (\d+) of 10/m.exec(output) ?? [];
      assert.match(output, new RegExp(`✔ has turn ${turn} `));
      return Number(turn);
    };
    assert.equal(turnOf("--turn", "7"), 7);
    const turns = new Set<number>();
    while (turns.size < 2) {
      const expected = (Number.parseInt(commit(), 16) % 10) + 1;
      assert.equal(turnOf(), expected);
      turns.add(expected);
    }
  },
);

test(
  "a release runs each part at its scale, in pieces, and says what passed on which commit",
  needs("git"),
  () => {
    const atScale = (scale: number) =>
      PASSES.replace(
        "{}",
        `{ if (process.env.TEST_SCALE !== "${scale}") throw new Error("scale"); }`,
      );
    writeTest("rel-quick", atScale(1));
    writeTest("rel-lacking", PASSES.replace("()", `${JSON.stringify(needs("no-such"))}, ()`));
    writeTest("rel.proof", FAILS);
    writeTest("rel-cited.long", atScale(1));
    writeTest("rel-other.long", atScale(0.1));
    write("docs/guarantees.md", "[real](../a/src/rel-cited.long.test.ts)");
    const piece = (...args: string[]) => {
      const { output, status } = runTests("--release", "--jobs=1", "src/rel", ...args);
      const lines = output.slice(output.indexOf("\nfiles of")).replace(/ +/g, " ").split("\n");
      return [status, ...lines.filter((line) => line !== "").slice(1, -1)];
    };
    const first = commit();
    assert.deepEqual(piece("--minutes", "0.0001").slice(0, 3), [
      0,
      `test 1 0 0 1 1 ${first}`,
      "proof 1 0 0 0 1",
    ]);
    assert.deepEqual(piece().slice(0, 3), [
      1,
      `test 1 1 0 1 0 ${first}`,
      `proof 1 0 1 0 0 ${first}`,
    ]);
    writeTest("rel.proof", atScale(1));
    const second = commit();
    assert.deepEqual(piece(), [
      0,
      `test 1 1 0 1 0 ${first}`,
      `proof 1 1 0 0 0 ${second}`,
      `long, cited 1 1 0 0 0 ${first}`,
      `long, others 0.1 1 0 0 0 ${first}`,
      `skipped: a/src/rel-lacking.test.ts on ${first} (not installed: no-such)`,
    ]);
  },
);

/** Makes an empty commit in the project, and returns the start of its hash. */
function commit(): string {
  const git = (...args: string[]) => execFileSync("git", args, { cwd: project, encoding: "utf8" });
  git("init", "--quiet");
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  git(...author, "commit", "--quiet", "--allow-empty", "--no-gpg-sign", "--message", "test");
  return git("rev-parse", "HEAD").slice(0, 8);
}
