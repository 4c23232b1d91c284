/** The commands for history, transactions, leases, sessions and locks, and their completion. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import { CAUCUS_BIN, gone, startCaucus } from "../testing/caucus-process.ts";
import { runCommand } from "../testing/run-command.ts";
import { waitersAre, withClient } from "../testing/served-client.ts";

/** Runs a line in this process. Returns its exit code, and what it has printed. */
function shellAt(endpoint: string): (line: string) => Promise<string> {
  return async (line) => {
    const { code, err, out } = await runCommand(line.split(" "), {
      environment: { CAUCUS_ENDPOINT: endpoint },
    });
    return `${code} ${out}${err}`.trim();
  };
}

test("the past can be read until it is compacted", () =>
  withClient(async (_, endpoint) => {
    const run = shellAt(endpoint);
    for (const line of ["put a 1", "put ab x", "put a 2", "delete a"]) await run(`kv ${line}`);
    assert.equal(await run("kv history a"), "0 2  put  a  1\n4  put  a  2\n5  delete  a");
    assert.match(await run("kv history ab --json"), /^0 \{"type":"put".*"mod_revision":3.*\}$/);
    assert.equal(await run("kv get a --revision 3"), "0 1");
    assert.equal(await run("kv list --keys-only --revision 2"), "0 a");
    assert.equal(await run("kv compact 4"), "0 the oldest revision is now 4");
    for (const line of ["get a", "watch"])
      assert.match(await run(`kv ${line} --revision 3`), /^13 .* is 4$/);
    assert.match(await run("kv history ab"), /^8 /);
    assert.match(await run("kv retention --bytes-max 0"), /bytes +none.*revisions 4 to 5/s);
  }));

test("a transaction exits with 11 if it fails, and counts once within a session", () =>
  withClient(async (_, endpoint) => {
    const run = shellAt(endpoint);
    const txn = `kv txn ${JSON.stringify({
      conditions: [{ key: "a", exists: false }],
      success: [{ op: "put", key: "a", value: "1" }],
      failure: [{ op: "get", key: "a" }],
    })}`;
    const once = `${txn} --session 1 --sequence 1`;
    assert.equal(await run("session open"), "0 1");
    for (const line of [once, once])
      assert.equal(await run(line), "0 success\n  put: 1 key\nrevision 2");
    assert.equal(await run(txn), "11 failure\n  get: 1 key\n    a  1\nrevision 2");
    assert.equal(await run("session close 1"), "0 session 1 is closed");
    assert.match(await run(once), /^7 /);
  }));

test("a lease is granted, shown, renewed and revoked with its keys", () =>
  withClient(async (_, endpoint) => {
    const run = shellAt(endpoint);
    const id = (await run("lease grant 3s")).slice(2);
    await run(`kv put a 1 --lease ${id}`);
    assert.equal(await run(`lease show ${id}`), "0 3000 of 3000 ms left, keys: 1\na");
    assert.match(await run("lease list --json"), /"ttl_ms": 3000,\s+"key_count": 1/);
    await using keeper = startCaucus(["lease", "keep-alive", id, "--endpoint", endpoint]);
    await keeper.saw(/is renewed/);
    assert.equal(await run(`lease revoke ${id}`), "0 revision 3, keys deleted: 1");
    assert.equal((await keeper.ended).code, 12);
    assert.match(await run(`lease keep-alive ${id} --once`), /^8 /);
  }));

/** Each command, arguments that are right, and ones that are wrong. */
const LINES = [
  ["kv watch", "a", "--revision 0"],
  ["kv watch", "a", "a b"],
  ["kv watch", "a", "-- echo"],
  ["kv watch", "a", "a --previous -- echo"],
  ["kv history", "a", "a b"],
  ["kv txn", "{}", '{"condition":[]}'],
  ["kv put", "a b", "a b --lock l"],
  ["kv compact", "1", "x"],
  ["kv retention", "--json", "--bytes-max -1"],
  ["lease grant", "1s", "10"],
  ["lease keep-alive", "1", "x"],
  ["lease revoke", "1", ".."],
  ["lease list", "--json", "x"],
  ["lease show", "1", "0"],
  ["lock", "l true", "-- echo hello"],
  ["lock", "l", "l --"],
  ["elect", "e --observe", "e -- echo hello"],
  ["session open", "--json", "x"],
  ["session close", "1", "1.5"],
] as const;

test("each command has help, refuses wrong input, and gives up on a dead cluster", () =>
  withClient(async (_, endpoint) => {
    const [run, dead] = [shellAt(endpoint), shellAt(`127.0.0.1:${(await freePorts(1))[0]}`)];
    for (const [command, right, wrong] of LINES) {
      assert.match(await run(`${command} --help`), new RegExp(`^0 Usage: caucus ${command}`));
      assert.match(await run(`${command} ${wrong}`), /^2 caucus: .+$/, command);
      assert.match(
        await dead(`${command} ${right} --timeout-ms 50`),
        /^6 caucus: no node answered/,
      );
    }
  }));

test("a watch ends quietly when its pipe closes", () =>
  withClient(async (client, endpoint) => {
    await client.write("a", "1");
    await using watch = startCaucus(["kv", "watch", "--revision", "1", "--endpoint", endpoint]);
    await watch.saw(/^2 {2}put {2}a {2}1$/m);
    watch.child.stdout?.destroy();
    await eventually("its end", () => client.write("a", "2").then(() => watch.end !== undefined));
    assert.deepEqual([watch.end?.code, watch.output().err], [0, ""]);
  }));

test("a watch runs a command for each change, which gets keys and values as data, until it fails", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    await client.write("--$(exit 1); a", "`exit 1`\n");
    await client.write("--\0", "zero");
    await client.delete("--\0");
    await client.write("--last", "x".repeat(500_000));
    const script = `const { WATCH_KEY: key, WATCH_KEY_ENCODING, WATCH_REVISION, WATCH_TYPE } = process.env;
      if (key === "--last") process.exit(42);
      const input = require("node:fs").readFileSync(0, "utf8");
      console.log(JSON.stringify([WATCH_REVISION, WATCH_TYPE, key, WATCH_KEY_ENCODING, input]));`;
    const linesOf = async (...flags: readonly string[]): Promise<string[][]> => {
      const argv = ["kv", "watch", ...flags, "--", "--", process.execPath, "-e", script];
      await using watch = startCaucus(argv, { CAUCUS_ENDPOINT });
      assert.equal((await watch.ended).code, 42);
      const { err, out } = watch.output();
      assert.match(err, /failed with exit code 42; --revision 5 begins/);
      return out
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line));
    };
    assert.deepEqual(await linesOf("--revision", "1"), [
      ["2", "put", "--$(exit 1); a", "utf-8", "`exit 1`\n"],
      ["3", "put", "LS0A", "base64", "zero"],
      ["4", "delete", "LS0A", "base64", ""],
    ]);
    const [deletion] = await linesOf("--revision", "4", "--json", "--previous");
    assert.equal(JSON.parse(deletion?.[4] ?? "").previous.value, "zero");
    assert.match(deletion?.[4] ?? "", /^[^\n]+\n$/);
    const missing = await shellAt(CAUCUS_ENDPOINT)("kv watch --revision 1 -- --l no-such-program");
    assert.match(
      missing,
      /^127 .*--revision 5 begins.*\ncaucus: "no-such-program" can't be started/,
    );
  }));

test("a watch that is stopped ends its command first", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    await client.write("a", "1");
    const script = `process.on("SIGTERM", () => { console.log("ended"); process.exit(1); });
      console.log("running"); setInterval(() => {}, 1_000);`;
    const argv = ["kv", "watch", "a", "--revision", "1", "--", process.execPath, "-e", script];
    await using watch = startCaucus(argv, { CAUCUS_ENDPOINT });
    await watch.saw(/^running$/m);
    watch.child.kill("SIGTERM");
    assert.deepEqual([(await watch.ended).code, watch.output().out], [0, "running\nended\n"]);
    assert.match(watch.output().err, /was stopped; --revision 2 begins/);
  }));

test("output that does not fit on its disk is a failure", needs("/dev/full"), () => {
  const argv = ["-c", '"$0" "$1" --version >/dev/full', process.execPath, CAUCUS_BIN];
  assert.equal(spawnSync("sh", argv).status, 10);
});

test("caucus lock passes on token, signals and exit code, and keeps others waiting", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const script =
      'trap "exit 42" TERM; echo "$CAUCUS_LOCK $CAUCUS_LOCK_TOKEN"; while :; do sleep 1; done';
    await using first = startCaucus(["lock", "l", "--", "sh", "-c", script], { CAUCUS_ENDPOINT });
    await first.saw(/^l 2$/m);
    const run = shellAt(CAUCUS_ENDPOINT);
    assert.match(await run("lock l --wait-ms 0 -- true"), /^11 /);
    const second = run("lock l -- no-such-program");
    await waitersAre(client, "l", 1);
    first.child.kill("SIGTERM");
    assert.equal((await first.ended).code, 42);
    assert.match(await second, /^127 .*ENOENT/);
    assert.match(await run("kv put a 1 --lock l --lock-token 2"), /^12 /);
  }));

test("all processes of a command end when its lock is lost, or caucus is killed", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const stubborn = ["sh", "-c", 'trap "" TERM; sleep 100 & echo $!; wait'];
    for (const name of ["lost", "killed"]) {
      await using holder = startCaucus(["lock", name, "--grace-ms", "50", "--", ...stubborn], {
        CAUCUS_ENDPOINT,
      });
      const [grandchild] = await holder.saw(/^\d+$/m);
      if (name === "killed") holder.child.kill("SIGKILL");
      else await client.transaction().delete({ prefix: name }).commit();
      await gone([Number(grandchild)]);
      assert.equal((await holder.ended).code, name === "lost" ? 12 : null);
    }
  }));

/** Prints what each shell offers for the next word of a line. zsh would need a terminal. */
const COMPLETE: Readonly<Record<string, (script: string, line: string) => string>> = {
  bash: (script, line) =>
    `${script}COMP_WORDS=(${line} ""); COMP_CWORD=${line.split(" ").length}; _caucus; echo "\${COMPREPLY[*]}"`,
  zsh: (script, line) =>
    `compdef() {}; compadd() { echo $@ }; ${script}words=(${line} ""); CURRENT=$#words; _caucus`,
  fish: (script, line) => `${script}complete -C "${line} "`,
};

for (const [shell, complete] of Object.entries(COMPLETE)) {
  const { skip } = needs(shell);
  test(`${shell} completes commands, options and choices`, { skip }, async () => {
    const { out } = await runCommand(["completion", shell]);
    const offered = (line: string): string =>
      spawnSync(shell, ["-c", complete(out, line)]).stdout.toString();
    assert.match(offered("caucus"), /\blease\b/);
    assert.match(offered("caucus lease"), /\bkeep-alive\b/);
    assert.match(offered("caucus kv get key"), /--revision\b/);
    assert.match(offered("caucus node --id 1 --storage"), /\brocksdb\b/);
  });
}
