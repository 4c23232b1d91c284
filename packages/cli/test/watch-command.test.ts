/** `caucus kv watch -- COMMAND` as a job: its input, its processes, and the position at its end. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import {
  CAUCUS_BIN,
  type CaucusProcess,
  gone,
  isAlive,
  startCaucus,
} from "../testing/caucus-process.ts";
import { scratchFolder } from "../testing/scratch-node.ts";
import { withClient } from "../testing/served-client.ts";

function watching(
  CAUCUS_ENDPOINT: string,
  words: string,
  script: string,
  environment = {},
): CaucusProcess {
  const argv = ["kv", "watch", ...words.split(" "), "--", "sh", "-c", script];
  return startCaucus(argv, { CAUCUS_ENDPOINT, ...environment });
}

/** Its exit code and what it has said. */
async function endOf(watch: CaucusProcess, signal?: NodeJS.Signals): Promise<string> {
  if (signal !== undefined) watch.child.kill(signal);
  const { code } = await eventually("its end", () => watch.end ?? false);
  return `${code} ${watch.output().err}`;
}

const said = (watch: CaucusProcess, pattern: RegExp): Promise<unknown> =>
  eventually(`${pattern}`, () => pattern.test(watch.output().err));

test("the command can open /dev/stdin, and its input has no name on the disk", (t) =>
  withClient(async (client, endpoint) => {
    const [TMPDIR, copy] = [scratchFolder(t), join(scratchFolder(t), "copy")];
    const value = "0123456789".repeat(50_000);
    await client.write("a", value);
    const script = `cat /dev/stdin >${copy} && ls -A "$TMPDIR" && exit 42`;
    await using watch = watching(endpoint, "a --revision=1", script, { TMPDIR });
    assert.match(await endOf(watch), /^42 /);
    assert.ok(readFileSync(copy, "utf8") === value);
    assert.deepEqual([watch.output().out, readdirSync(TMPDIR)], ["", []]);

    await using without = watching(endpoint, "a --revision=1", "echo ran", { TMPDIR: copy });
    assert.match(await endOf(without), /^1 .*--revision 2 begins.*TMPDIR can't be written/s);
    assert.equal(without.output().out, "");
  }));

test("a stop names the revision that is under way, also if the command then succeeds", () =>
  withClient(async (client, endpoint) => {
    const success = ["a1", "a2", "a3"].map((key) => ({ op: "put", key, value: "" }) as const);
    await client.transaction({ success }).commit();
    const script = `trap "exit 0" TERM; echo $WATCH_KEY; [ $WATCH_KEY = a1 ] || while :; do sleep 0.05; done`;
    for (const signal of ["SIGTERM", "SIGINT", "SIGQUIT"] as const) {
      await using watch = watching(endpoint, "a --revision=1", script);
      await watch.saw(/a2/);
      assert.match(await endOf(watch, signal), /^0 .*was stopped; --revision 2 begins/s);
      assert.equal(watch.output().out, "a1\na2\n");
    }
  }));

test(
  "a stop between changes, a second signal and a compaction name the position too",
  needs("Linux", "/proc"),
  () =>
    withClient(async (client, endpoint) => {
      await client.write("a", "1");
      await using idle = watching(endpoint, "a --revision=1", "echo ran");
      await idle.saw(/ran/);
      const children = `/proc/${idle.pid}/task/${idle.pid}/children`;
      await eventually("the run is over", () => readFileSync(children, "utf8") === "");
      assert.match(await endOf(idle, "SIGTERM"), /^0 .*has ended; --revision 3 goes on/);
      await using stubborn = watching(
        endpoint,
        "a --revision=1",
        'trap "" TERM; echo $$; sleep 100',
      );
      const pid = Number((await stubborn.saw(/\d+/))[0]);
      await eventually("a second signal", () => !stubborn.child.kill("SIGTERM"));
      assert.match(await endOf(stubborn), /^130 .*--revision 2 begins/);
      await gone([pid]);

      await client.compact((await client.write("a", "2")).revision);
      await using late = watching(endpoint, "a --revision=1", "true");
      assert.match(await endOf(late), /^13 .*from revision 1 on were not handled; --initial/s);
    }),
);

test("the children of the command end with the watch, however that ends", () =>
  withClient(async (client, endpoint) => {
    await client.write("a", "1");
    const script = "sleep 100 >/dev/null 2>&1 & echo $$ $!; wait";
    for (const signal of ["SIGTERM", "SIGKILL"] as const) {
      await using watch = watching(endpoint, "a --revision=1", script);
      const pids = (await watch.saw(/(\d+) (\d+)/)).slice(1).map(Number);
      try {
        await endOf(watch, signal);
        if (signal === "SIGKILL") await gone(pids);
        assert.deepEqual(pids.filter(isAlive), []);
      } finally {
        for (const pid of pids.filter(isAlive)) process.kill(pid, "SIGKILL");
      }
    }
  }));

test("the next run waits for what the last one has left in the background", () =>
  withClient(async (client, endpoint) => {
    await client.write("a", "1");
    await client.write("a", "2");
    const script = '[ $WATCH_REVISION = 2 ] || exit 42; sleep 10 >/dev/null 2>&1 & echo "$!"';
    await using watch = watching(endpoint, "a --revision=1", script);
    const [pid] = await watch.saw(/\d+/);
    await said(watch, /setsid|failed/);
    const { end } = watch;
    process.kill(Number(pid));
    assert.equal(end, undefined);
    assert.match(await endOf(watch), new RegExp(`^42 .*${pid} \\(sleep\\).*--revision 3 `, "s"));
  }));

test("--initial begins with the present keys, and misses no change that is made meanwhile", () =>
  withClient(async (client, endpoint) => {
    for (const key of ["a/2", "a/1", "a/gone", "b"]) await client.write(key, key);
    await client.delete("a/gone");
    const script = `echo $WATCH_REVISION $WATCH_TYPE $WATCH_KEY "$(cat)"
      [ $WATCH_REVISION != 3 ] || "${process.execPath}" "${CAUCUS_BIN}" kv put a/2 new >/dev/null
      [ $WATCH_REVISION != 7 ]`;
    await using watch = watching(endpoint, "a/ --initial", script);
    assert.match(await endOf(watch), /^1 .*--revision 7 begins/);
    assert.equal(watch.output().out, "3 put a/1 a/1\n2 put a/2 a/2\n7 put a/2 new\n");

    await using failing = watching(endpoint, "b --exact --initial --json", "cat; exit 42");
    assert.match(await endOf(failing), /^42 .*; --initial begins with the present keys again\n$/);
    const { initial, is_last, key, revision, value } = JSON.parse(failing.output().out);
    assert.deepEqual([key, value, revision, initial, is_last], ["b", "b", 5, true, false]);

    await using both = watching(endpoint, "a/ --initial --revision=1", "true");
    assert.match(await endOf(both), /^2 .*--initial.*--revision/);
  }));

test("--initial prints more keys than a page holds, and then the changes", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    for (let batch = 0; batch < 11; batch++) {
      const keys = Array.from({ length: 100 }, (_, at) => `k/${batch}/${at}`);
      const success = keys.map((key) => ({ op: "put", key, value: "v" }) as const);
      await client.transaction({ success }).commit();
    }
    await using watch = startCaucus(["kv", "watch", "k/", "--initial"], { CAUCUS_ENDPOINT });
    await watch.saw(/put/);
    await client.delete("k/0/0");
    await watch.saw(/delete {2}k\/0\/0\n/);
    assert.equal(new Set(watch.output().out.trim().split("\n")).size, 1_101);
  }));
