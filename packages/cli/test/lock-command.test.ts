/** `caucus lock` never lets its command run beside the next holder. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import { GuardedProgram } from "../src/commands/locks/guarded-program.ts";
import {
  CAUCUS_BIN,
  type CaucusProcess,
  isAlive,
  startCaucus,
  startProgram,
} from "../testing/caucus-process.ts";
import { runCommand } from "../testing/run-command.ts";
import { waitersAre, withClient } from "../testing/served-client.ts";

/** Prints the id of a process that ignores SIGTERM, and goes on with `rest`. */
const stubborn = (rest: string): string[] => [
  ...["sh", "-c"],
  `sh -c 'trap "" TERM; echo $$; exec sleep 100 >/dev/null 2>&1' & ${rest}`,
];

const said = (process: CaucusProcess, pattern: RegExp): Promise<unknown> =>
  eventually(`${pattern}`, () => pattern.test(process.output().err));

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
  assert.deepEqual([...new Set(signals)], ["SIGTERM", "SIGKILL"]);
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

/** `timeout` puts itself and its work into a process group of their own. */
const UNDER_TIMEOUT = ["sh", "-c", "timeout 100 sh -c 'echo $$; exec sleep 100'; true"];
const SESSIONS = needs("Linux");

for (const how of ["SIGTERM", "SIGKILL", "SIGSTOP", "a broken lock"] as const) {
  test(`work under timeout ends after ${how}`, SESSIONS, () =>
    withClient(async (client, CAUCUS_ENDPOINT) => {
      const argv = ["lock", "l", "--ttl-ms", "2000", "--", ...UNDER_TIMEOUT];
      await using holder = startCaucus(argv, { CAUCUS_ENDPOINT });
      const [pid] = await holder.saw(/^\d+$/m);
      const { holder: claim } = await client.showLock("l");
      if (how === "a broken lock") await client.leases.revoke(claim?.lease ?? "");
      else holder.child.kill(how);
      await eventually("the end of the work", () => !isAlive(Number(pid))).finally(() => {
        holder.child.kill("SIGCONT");
        if (isAlive(Number(pid))) process.kill(Number(pid), "SIGKILL");
      });
    }),
  );
}

test("Ctrl+Z stops no work under timeout, which would keep the lock for ever", SESSIONS, () =>
  withClient(async (_, CAUCUS_ENDPOINT) => {
    const work = `trap "echo resized" WINCH; echo ready; while :; do sleep 0.05; done`;
    const argv = ["lock", "l", "--", "sh", "-c", `timeout 20 sh -c '${work}'; true`];
    await using holder = startCaucus(argv, { CAUCUS_ENDPOINT });
    await holder.saw(/ready/);
    for (const signal of ["SIGTSTP", "SIGWINCH"] as const) holder.child.kill(signal);
    await holder.saw(/resized/);
  }),
);

test("what a command leaves running at a normal exit keeps the lock, and is named", () =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const argv = ["lock", "l", "--", ...stubborn("exit 3")];
    await using holder = startCaucus(argv, { CAUCUS_ENDPOINT });
    const [pid] = await holder.saw(/^\d+$/m);
    const next = client.lock("l", () => isAlive(Number(pid)));
    await said(holder, new RegExp(`lock stays held .*: ${pid} \\(sleep\\).*setsid`)).finally(() =>
      process.kill(Number(pid), "SIGKILL"),
    );
    assert.deepEqual([await next, (await holder.ended).code], [false, 3]);
  }));

test("a signal ends what a command has left running, and shows in the exit code", () =>
  withClient(async (_, CAUCUS_ENDPOINT) => {
    const argv = ["lock", "l", "--grace-ms", "100", "--", ...stubborn("exit 0")];
    await using holder = startCaucus(argv, { CAUCUS_ENDPOINT });
    const [pid] = await holder.saw(/^\d+$/m);
    await said(holder, /lock stays held/);
    holder.child.kill("SIGTERM");
    assert.deepEqual([(await holder.ended).code, isAlive(Number(pid))], [143, false]);
  }));

test("a process that has called setsid runs on without the lock", SESSIONS, () =>
  withClient(async (_, CAUCUS_ENDPOINT) => {
    const script = "setsid sleep 100 >/dev/null 2>&1 & echo $!";
    await using holder = startCaucus(["lock", "l", "--", "sh", "-c", script], { CAUCUS_ENDPOINT });
    const [pid] = await holder.saw(/^\d+$/m);
    assert.deepEqual([(await holder.ended).code, isAlive(Number(pid))], [0, true]);
    process.kill(Number(pid), "SIGKILL");
  }),
);

test("a child that waits for the same lock gets it, but only after other work", SESSIONS, () =>
  withClient(async (_, CAUCUS_ENDPOINT) => {
    const waiter = '"$0" "$1" lock l --wait-ms 20000 -- echo second';
    const script = `(${waiter} | cat | cat; echo third) & sleep 100 & echo $!`;
    const argv = ["lock", "l", "--", "sh", "-c", script, process.execPath, CAUCUS_BIN];
    await using holder = startCaucus(argv, { CAUCUS_ENDPOINT });
    const [pid] = await holder.saw(/^\d+$/m);
    await said(holder, /inside the lock/);
    await said(holder, /lock stays held/).finally(() => process.kill(Number(pid)));
    await holder.saw(/second\nthird/);
    assert.equal((await holder.ended).code, 0);
  }),
);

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

test(
  "where only ps shows processes, as on macOS, leftovers keep the lock too",
  needs("/bin/ps"),
  () =>
    withClient(async (_, CAUCUS_ENDPOINT) => {
      const asMac =
        'data:text/javascript,Object.defineProperty(process,"platform",{value:"darwin"})';
      const argv = ["--import", asMac, CAUCUS_BIN, "lock", "l", "--", ...stubborn("exit 0")];
      await using holder = startProgram(process.execPath, argv, { CAUCUS_ENDPOINT });
      const [pid] = await holder.saw(/^\d+$/m);
      await said(holder, new RegExp(`lock stays held .*: ${pid} \\(sleep\\)`)).finally(() =>
        process.kill(Number(pid), "SIGKILL"),
      );
      assert.equal((await holder.ended).code, 0);
    }),
);
