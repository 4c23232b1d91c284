import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { CAUCUS_BIN, notReadyReasons, startProgram } from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { Crowd } from "./crowd.ts";

test("N69: a node with few files to open serves clients and its storage, however many connect", async () => {
  const directory = mkdtempSync(join(tmpdir(), "caucus-files-"));
  const [port] = await freePorts(1);
  const apiAddress = `127.0.0.1:${port}`;
  await using node = startProgram("sh", [
    ...["-c", 'ulimit -n 128 && exec "$0" "$@"', process.execPath, CAUCUS_BIN, "node", "--id", "1"],
    ...["--bootstrap", "--gossip-look-ms", "1", "--listen", apiAddress, "--data-dir", directory],
  ]);
  await node.saw(
    /connections_max is lowered from 4096 to \d+: this process can have 128 open files.*ulimit -n/,
  );
  await eventually("it is ready", async () => {
    assert.deepEqual(await notReadyReasons({ apiAddress }), []);
  });
  // It connects before the crowd and is never idle. Getting in afterwards would be a matter of luck.
  const endpoint = `http://${apiAddress}`;
  const client = createClient({ endpoints: [endpoint], timeoutMs: 25_000 });
  await client.get("a");
  const crowd = new Crowd({ apiAddress }, 120);
  await eventually("people are told", async () => {
    const { reasons } = await client.health(endpoint);
    assert.match(reasons.join(), /client connections are open.*open files, 128/);
  });
  // Enough data to make the database open new files.
  const value = "x".repeat(1_000_000);
  for (const key of "abcdefghijklmnopqrstuvwxyz") {
    await eventually(`${key} is written`, () => client.write(key, value));
  }
  crowd.leave();
  node.child.kill("SIGTERM");
  assert.equal((await node.ended).code, 0);
  rmSync(directory, { recursive: true });
});
