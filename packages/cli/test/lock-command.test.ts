/** `caucus lock` never lets its command run beside the next holder. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { GuardedProgram } from "../src/commands/locks/guarded-program.ts";
import { CAUCUS_BIN, isAlive, startCaucus } from "../testing/caucus-process.ts";
import { runCommand } from "../testing/run-command.ts";
import { waitersAre, withClient } from "../testing/served-client.ts";

/** Prints the id of a process that ignores SIGTERM, and goes on with `rest`. */
const stubborn = (rest: string): string[] => [
  ...["sh", "-c"],
  `sh -c 'trap "" TERM; echo $$; exec sleep 100 >/dev/null 2>&1' & ${rest}`,
];

test("the grace begins before the lease ends, and is cut short by that end", async () => {
  const program = new GuardedProgram(["sh", "-c", 'trap "" TERM; sleep 100'], process.env);
  const endMs = performance.now() + 400;
  const remainingMs = (): number => Math.max(0, endMs - performance.now());
  const signals: string[] = [];
  const send = program.signal.bind(program);
  program.signal = (signal) => {
    if (signal !== 0) signals.push(signal);
    return send(signal);
  };
  const { signal } = new AbortController();
  const guard = { signal, remainingMs, ttlMs: 1_000, graceMs: 3_600_000 };
  await assert.rejects(program.finished(guard), { code: "lock_lost" });
  assert.deepEqual(signals, ["SIGTERM", "SIGKILL"]);
});

test("a command ends with its lease even while caucus lock is stopped", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const argv = ["lock", "l", "--ttl-ms", "2000", "--", ...stubborn("wait")];
    await using holder = startCaucus(argv, { CAUCUS_ENDPOINT });
    const [pid] = await holder.saw(/^\d+$/m);
    // A round trip gives it the time to set its timer.
    await client.showLock("l");
    assert.ok(isAlive(Number(pid)));
    holder.child.kill("SIGSTOP");
    await eventually("the end of the command", () => !isAlive(Number(pid))).finally(() =>
      holder.child.kill("SIGCONT"),
    );
    assert.equal((await holder.ended).code, 12);
  }));

test("after a signal, the whole group goes before the lock passes on", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const argv = ["lock", "l", "--grace-ms", "200", "--", ...stubborn('trap "exit 3" TERM; wait')];
    await using holder = startCaucus(argv, { CAUCUS_ENDPOINT });
    const [pid] = await holder.saw(/^\d+$/m);
    const next = client.lock("l", () => isAlive(Number(pid)));
    await waitersAre(client, "l", 1);
    holder.child.kill("SIGTERM");
    assert.deepEqual([await next, (await holder.ended).code], [false, 3]);
  }));

test("what a command leaves running at a normal exit runs on", () =>
  withClient(async (_, CAUCUS_ENDPOINT) => {
    await using holder = startCaucus(["lock", "l", "--", ...stubborn("exit 0")], {
      CAUCUS_ENDPOINT,
    });
    const [pid] = await holder.saw(/^\d+$/m);
    assert.deepEqual([(await holder.ended).code, isAlive(Number(pid))], [0, true]);
    process.kill(Number(pid), "SIGKILL");
  }));

test("a lock inside itself is refused, also through another lock, unless its holder has gone", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const inside = (token: number, ...argv: string[]): ReturnType<typeof runCommand> =>
      runCommand(["lock", ...argv], {
        environment: { CAUCUS_ENDPOINT, CAUCUS_LOCK: "l", CAUCUS_LOCK_TOKEN: `${token}` },
      });
    const old = await client.lock("l", async ({ token }) => {
      const direct = await inside(token, "l", "--", "true");
      assert.deepEqual([direct.code, /wait for itself/.test(direct.err)], [2, true]);
      const limited = await inside(token, "l", "--wait-ms", "0", "--", "true");
      assert.deepEqual([limited.code, /wait for itself/.test(limited.err)], [11, true]);
      const quietly = [
        "/bin/sh",
        "-c",
        '"$0" "$1" lock l -- true 2>/dev/null',
        process.execPath,
        CAUCUS_BIN,
      ];
      assert.equal((await inside(token, "m", "--", ...quietly)).code, 2);
      return token;
    });
    assert.equal((await inside(old, "l", "--", "true")).code, 0);
  }));
