import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

/** What the program prints. Returns only once it has ended, because it holds the pipe. */
function printed(argv: readonly string[], env: object, preparation = ""): string {
  const script = `${preparation}
    import("${new URL("./watchdog.ts", import.meta.url)}").then(({ spawnWatched }) => spawnWatched(...${JSON.stringify([argv, env])}))`;
  return spawnSync(process.execPath, ["-e", script], { encoding: "utf8" }).stdout;
}

test("a program ends even if its parent is killed before it has learned the program's id", () => {
  const dieInSpawn = `const { spawn } = child_process;
    child_process.spawn = (file, args, options) => {
      const child = spawn(file, args, options);
      return options.env ? (console.log("killed"), process.kill(process.pid, 9)) : child;
    };`;
  assert.equal(printed(["sh", "-c", "sleep 10; echo survived"], {}, dieInSpawn), "killed\n");
});

test("a program gets its environment unchanged, also what a shell would set or drop", () => {
  for (const env of [{ A: "$b 'c'", IFS: "'", PWD: "/elsewhere" }, { "a.b": "1" }]) {
    // Bash counts itself whatever it is told.
    const lines = printed(["env"], env)
      .split("\n")
      .filter((line) => !/^(SHLVL=|_=|$)/.test(line));
    assert.deepEqual(Object.fromEntries(lines.map((line) => line.split("="))), env);
  }
});
