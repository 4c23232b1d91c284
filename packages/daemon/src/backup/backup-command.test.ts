import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { portOf } from "@caucus/base/testing";
import { runBackupCommand } from "./backup-command.ts";

const FILE = import.meta.filename;
const NEVER = new AbortController().signal;
const timeoutMs = 60_000;

test("N262: a command gets the file but no secret, and only the log gets the end of its output", async (t) => {
  process.env["CAUCUS_SECRET"] = "hidden";
  t.after(() => delete process.env["CAUCUS_SECRET"]);
  const error = t.mock.fn();
  const script = 'yes | head -n 100000; echo "$BACKUP_FILE,$CAUCUS_SECRET"; exit 3';
  await assert.rejects(
    runBackupCommand({ script, timeoutMs }, "a $(b)", { ...silentLogger, error }, NEVER),
    { message: "--backup-command ended with code 3; the log of that node has its output" },
  );
  assert.match(Object(error.mock.calls[0]?.arguments[1]).output, /^(y\n){996}a \$\(b\),\n$/);
});

test("N262: a command fails if it takes too long, or takes the file away", async () => {
  const run = (script: string, file: string, timeoutMs: number): Promise<void> =>
    runBackupCommand({ script, timeoutMs }, file, silentLogger, NEVER);
  await run("true", FILE, timeoutMs);
  await assert.rejects(run("sleep 600", FILE, 50), /killed after --backup-command-timeout-ms 50/);
  await assert.rejects(run("true", `${FILE}.gone`, timeoutMs), /must leave/);
});

test("N262: the children of a command end with it, also under timeout", async (t) => {
  const server = createServer();
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const limit = process.platform === "linux" ? "timeout 60" : "";
  const script = `${limit} "${process.execPath}" -e 'net.connect(${portOf(server)}, "127.0.0.1")' & wait`;
  const stopping = new AbortController();
  const running = runBackupCommand({ script, timeoutMs }, FILE, silentLogger, stopping.signal);
  const [ofChild] = await once(server, "connection");
  stopping.abort();
  const closed = once(ofChild, "close", { signal: AbortSignal.timeout(20_000) });
  await Promise.all([assert.rejects(running), closed]).finally(() => ofChild.destroy());
});
