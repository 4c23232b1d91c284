/** However many connections clients open, members still reach each other and no node exits. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { createClient } from "@caucus/client";
import { CAUCUS_BIN, startProgram } from "../testing/caucus-process.ts";
import { type Endpoint, notReadyReasons, withCluster, write } from "../testing/index.ts";

/** For each connection of a crowd. Faster, a large crowd would take all the time of the machine. */
const REOPEN_MS = 3;

/** Keep-alive connections that send one request each, and are reopened when they are cut. */
class Crowd {
  readonly #endpoint: Endpoint;
  readonly #sockets: Set<Socket> = new Set();
  readonly #reopenMs: number;
  #hasLeft = false;
  answers = 0;

  constructor(endpoint: Endpoint, size: number) {
    this.#endpoint = endpoint;
    this.#reopenMs = REOPEN_MS * size;
    for (let count = 0; count < size; count++) this.#open();
  }

  leave(): void {
    this.#hasLeft = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  #open(): void {
    if (this.#hasLeft) return;
    const [host, port] = this.#endpoint.apiAddress.split(":");
    const socket = connect(Number(port), host);
    this.#sockets.add(socket);
    socket.on("error", () => {});
    socket.once("data", () => void this.answers++);
    socket.once("close", () => {
      this.#sockets.delete(socket);
      setTimeout(() => this.#open(), this.#reopenMs);
    });
    socket.write("GET /api/read/a HTTP/1.1\r\nHost: localhost\r\n\r\n");
  }
}

test("N70: a member comes back to one whose connections are all held by clients", async () => {
  const flags = ["--connections-max", "8"];
  await withCluster({ size: 2, ports: "shared", flags }, async (cluster) => {
    const [held, other] = [cluster.node(1), cluster.node(2)];
    const crowd = new Crowd(held, 24);
    await eventually("the crowd is there", () => crowd.answers >= 4);
    await other.kill("SIGTERM");
    await other.start();
    // A write needs both members.
    await eventually("a write succeeds", () => write(other, "a", "b"));
    crowd.leave();
  });
});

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

test("N69: a node that could not even start says how many files it needs", async () => {
  const script = 'ulimit -n 127 && exec "$0" "$@"';
  await using node = startProgram("sh", ["-c", script, process.execPath, CAUCUS_BIN, "node"]);
  assert.equal((await node.ended).code, 1);
  assert.match(node.output().err, /^caucus: .* 127 open files.* at least 128.*ulimit -n/);
});
