/** `caucus kv` against the HTTP server of a fake node. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it, test } from "node:test";
import { CaucusError } from "@caucus/base";
import { freePorts } from "@caucus/base/testing";
import { EXIT_CODES } from "@caucus/cli-base";
import { VALUE_BYTES_MAX } from "@caucus/client";
import { createHttpServer, type HttpServer } from "@caucus/http";
import { createFakeKvService, type FakeKvService } from "@caucus/http/testing";
import * as node from "@caucus/node";
import { type Ran, type RunOptions, runCommand } from "../testing/run-command.ts";
import { withClient } from "../testing/served-client.ts";

let service: FakeKvService;
let server: HttpServer;
let endpoint: string;

before(async () => {
  service = createFakeKvService();
  server = await createHttpServer({ service });
  const { host, port } = await server.listen("127.0.0.1", 0);
  endpoint = `${host}:${port}`;
});
after(() => server.close());

async function kv(argv: readonly string[], options?: RunOptions): Promise<Ran> {
  const environment = { CAUCUS_ENDPOINT: endpoint };
  return await runCommand(["kv", ...argv], { environment, ...options });
}

test("caucus kv knows how long a value may be without loading a node", () => {
  assert.equal(VALUE_BYTES_MAX, node.VALUE_BYTES_MAX);
});

describe("caucus kv", { concurrency: false }, () => {
  it("puts, gets and deletes a key, and says that one does not exist", async () => {
    service.reset();
    assert.deepEqual(await kvText(["put", "hello", "world"]), [0, "revision 2\n", ""]);
    assert.deepEqual(await kvText(["get", "hello"]), [0, "world", ""]);
    assert.equal(service.lastConsistency, "linearizable");
    await kv(["get", "hello", "--local"]);
    assert.equal(service.lastConsistency, "local");
    assert.deepEqual(await kvText(["delete", "hello"]), [0, "revision 3\n", ""]);
    const none = [EXIT_CODES.notFound.code, "", 'caucus: the key "hello" does not exist\n'];
    assert.deepEqual(await kvText(["get", "hello"]), none);
    assert.deepEqual(await kvText(["delete", "hello"]), none);
  });

  it("prints JSON for programs, also of what does not exist", async () => {
    service.reset();
    const put = JSON.parse((await kv(["put", "k", "v", "--json"])).out);
    assert.deepEqual(put, { key: "k", revision: 2, index: 2, term: 1 });
    const found = JSON.parse((await kv(["get", "k", "--json"])).out);
    const stored = { key: "k", key_encoding: "utf-8", value: "v", encoding: "utf-8" };
    const entry = { ...stored, create_revision: 2, mod_revision: 2, version: 1 };
    assert.deepEqual(found, entry);
    const listed = JSON.parse((await kv(["list", "k", "--json"])).out);
    assert.deepEqual(listed, { entries: [entry], more: false, revision: 2 });
    assert.equal(JSON.parse((await kv(["delete", "k", "--json"])).out).deleted, true);
    const gone = await kv(["delete", "k", "--json"]);
    assert.deepEqual([gone.code, JSON.parse(gone.out).deleted], [EXIT_CODES.notFound.code, false]);
    const none = await kv(["get", "k", "--json"]);
    assert.deepEqual([none.code, JSON.parse(none.out)], [gone.code, { key: "k", value: null }]);
  });

  it("keeps every byte from standard input or a file to standard output", async () => {
    service.reset();
    const bytes = Uint8Array.from({ length: 256 }, (_, index) => index);
    assert.equal((await kv(["put", "bin"], { stdin: bytes })).code, 0);
    assert.deepEqual((await kv(["get", "bin"])).bytes, Buffer.from(bytes));
    assert.equal((await kv(["put", "bin", "-"], { stdin: Buffer.from("x\n") })).code, 0);
    assert.equal((await kv(["get", "bin"])).out, "x\n");
    const directory = mkdtempSync(join(tmpdir(), "caucus-test-"));
    try {
      const file = join(directory, "value");
      writeFileSync(file, bytes);
      assert.equal((await kv(["put", "bin", "--file", file])).code, 0);
      assert.deepEqual((await kv(["get", "bin"])).bytes, Buffer.from(bytes));
    } finally {
      rmSync(directory, { recursive: true });
    }
    assert.equal((await kv(["put", "empty", ""])).code, 0);
    assert.deepEqual(await kvText(["get", "empty"]), [0, "", ""]);
    assert.equal((await kv(["put", "dashes", "--", "--value"])).code, 0);
    assert.equal((await kv(["get", "dashes"])).out, "--value");
  });
});

describe("caucus kv list", { concurrency: false }, () => {
  it("lists in pages behind the scenes, and never writes control characters to a table", async () => {
    service.reset();
    for (let index = 0; index < 1_203; index++) {
      service.putBytes(Buffer.from(`k/${String(index).padStart(4, "0")}`), Buffer.from("v"));
    }
    const all = await kv(["list", "k/", "--keys-only"]);
    assert.equal(all.out.split("\n").length, 1_204);
    assert.equal(all.err, "");
    assert.equal((await kv(["list", "k/"])).out.split("\n").length, 1_205);
    for (const [prefix, count] of [
      ["k/", 1_203],
      ["none/", 0],
    ] as const) {
      const { out } = await kv(["list", prefix, "--json"]);
      const listed = JSON.parse(out);
      assert.deepEqual([listed.entries.length, listed.more], [count, false]);
      assert.equal(out, `${JSON.stringify(listed, null, 2)}\n`);
    }
    const some = await kv(["list", "k/", "--limit", "2", "--keys-only", "--after", "k/0000"]);
    assert.equal(some.out, "k/0001\nk/0002\n");
    assert.match(some.err, /^there are more keys; .* --after "k\/0002", or raise --limit\n$/);
    const json = JSON.parse((await kv(["list", "k/", "--limit", "1", "--json"])).out);
    assert.deepEqual([json.more, json.entries.length, json.entries[0].value], [true, 1, "v"]);

    service.reset();
    service.putBytes(Buffer.from("a"), Buffer.from("\u001b[2J\n"));
    service.putBytes(Buffer.from("b"), Buffer.from([0xff, 0]));
    service.putBytes(Buffer.from("c"), Buffer.from("x".repeat(200)));
    const { out } = await kv(["list"]);
    assert.match(out, /^KEY +VALUE +VERSION +REVISION\na +\\u001b\[2J\\n +1 +2\n/);
    assert.match(out, /^b +\(2 bytes\) +1 +3$/m);
    assert.match(out, /^c +x{59}… +1 +4$/m);
  });
});

test("caucus kv deletes a prefix in pieces, which shrink until they fit on the disks", async (t) => {
  service.reset();
  const binary = Array.from({ length: 20 }, (_, n) => Buffer.from([97, 47, 118 + n]));
  for (const key of [...binary, Buffer.from("a"), Buffer.from("a0")])
    await service.write({ kind: "put", key, value: key });
  const transact = service.transact.bind(service);
  let fitting = 13;
  t.mock.method(service, "transact", async (...given: Parameters<typeof transact>) => {
    const [first] = given[0].success;
    const range = first?.kind === "delete" && "from" in first.keys ? first.keys : undefined;
    const keys = 1 + (range ? (await service.list(range, 100)).entries.length : 0);
    if (keys > fitting) throw new CaucusError("disk_full", "full", { outcome: "not_applied" });
    fitting -= keys;
    return transact(...given);
  });
  const run = async (more: string): Promise<string> =>
    (await kvText(`delete a/ --in-pieces${more}`.split(" "))).join(" ");
  assert.match(await run(" --prefix"), /^[1-9].*so far: 10\n.*before the error: 13;.*full/s);
  fitting = 100;
  assert.match(await run(" --prefix"), /^0 revision \d+, keys deleted: 7\n/);
  assert.match(await run(" --prefix"), /^0 revision [1-9]\d*, keys deleted: 0\n/);
  assert.deepEqual(await kvText(["list", "--keys-only"]), [0, "a\na0\n", ""]);
  assert.match(await run(""), /^2 .*needs --prefix/);
  assert.match(await run(" --prefix --session 1 --sequence 1"), /^2 .*makes many/);
});

test("caucus kv delete names --in-pieces if the deletion does not fit on the disks", async (t) => {
  const details = { outcome: "not_applied", reason: "deletion_too_large" } as const;
  const refusal = new CaucusError("disk_full", "no space", details);
  t.mock.method(service, "transact", () => Promise.reject(refusal));
  const ran = await kvText(["delete", "--prefix", "a/"]);
  assert.match(ran.join(" "), /^10 .*no space; --in-pieces/);
});

test("caucus kv list lists keys that are not text, page by page", async () => {
  service.reset();
  for (let place = 0; place < 501; place++) {
    service.putBytes(Buffer.of(0x80, place >> 8, place), Buffer.from("v"));
  }
  const { entries } = JSON.parse((await kv(["list", "--json"])).out) as { entries: object[] };
  assert.equal(entries.length, 501);
  assert.match((await kv(["list", "--limit", "5"])).err, /continue with a higher --limit/);
});

describe("caucus kv with what can't be", { concurrency: false }, () => {
  it("names what is missing, too much, or not known", async () => {
    service.reset();
    const usage = EXIT_CODES.usage.code;
    for (const [argv, says] of [
      [["put", "a", "b", "c"], /unexpected argument "c"/],
      [["put", "a", "b", "--file", "c"], /use either VALUE or --file, not both/],
      [["put", "a", "--file", "/does/not/exist"], /--file "\/does\/not\/exist" can't be read/],
      [["get"], /KEY is missing: 1 to 3,900 bytes/],
      [["get", ""], /key must have 1 to 4096 bytes, not 0/],
      [["get", "k".repeat(4_097)], /key must have at most 4096 bytes, not 4097/],
      [["list", "--limit", "0"], /--limit must be an integer from 1.*, not "0"/],
      [["gte", "a"], /unknown command "kv gte"; did you mean kv get\?/],
    ] as const) {
      const { code, err } = await kv(argv);
      assert.equal(code, usage, argv.join(" "));
      assert.match(err, says);
    }
    assert.match(
      (await runCommand(["kv"])).err,
      /caucus kv needs a command: get, put, delete, list/,
    );
    const typed = await kv(["put", "a"], { stdin: "terminal" });
    assert.deepEqual([typed.code, /VALUE is missing/.test(typed.err)], [usage, true]);
    const long = await kv(["put", "a"], { stdin: new Uint8Array(1_572_865) });
    assert.match(long.err, /standard input is too long: a value must have at most 1572864 bytes/);
  });

  it("says what became of a write that failed, in words and by its exit code", async () => {
    service.reset();
    service.failWith("timeout", "no answer of a majority", { outcome: "unknown" });
    const lost = await kv(["put", "a", "b"]);
    assert.equal(lost.code, EXIT_CODES.unknownOutcome.code);
    assert.match(lost.err, /no answer of a majority \(it may have taken effect anyway/);
    service.failWith("no_leader", "no leader is known", { outcome: "not_applied" });
    const refused = await kv(["put", "a", "b", "--timeout-ms", "200"]);
    assert.equal(refused.code, EXIT_CODES.unavailable.code);
    assert.match(refused.err, /no leader is known \(nothing was changed\)\n$/);
    service.reset();
  });

  it("goes to the next endpoint, of the flag or of CAUCUS_ENDPOINT", async () => {
    service.reset();
    const [dead] = await freePorts(1);
    const both = `127.0.0.1:${dead},${endpoint}`;
    assert.equal((await runCommand(["kv", "put", "a", "b", "--endpoint", both])).code, 0);
    const environment = { CAUCUS_ENDPOINT: both };
    assert.equal((await runCommand(["kv", "get", "a"], { environment })).out, "b");
    const bad = await runCommand(["kv", "get", "a"], { environment: { CAUCUS_ENDPOINT: "a/b" } });
    assert.match(bad.err, /CAUCUS_ENDPOINT must be http:\/\/host:port.*, not "a\/b"/);
    const alone = ["--endpoint", `127.0.0.1:${dead}`, "--timeout-ms", "200"];
    const nobody = await runCommand(["kv", "get", "a", ...alone]);
    assert.equal(nobody.code, EXIT_CODES.unavailable.code);
    const asked = `http://127.0.0.1:${dead}`;
    const why = `tried ${asked}; last error: ${asked} can't be reached`;
    assert.ok(nobody.err.includes(why), nobody.err);
    assert.doesNotMatch(nobody.err, /--endpoint/);
  });
});

describe("what caucus kv says of itself", () => {
  it("knows the words of other programs, and commands without their group", async () => {
    for (const [typed, meant] of [
      ["kv set", "kv put"],
      ["kv rm", "kv delete"],
      ["put", "kv put"],
      ["ls", "kv list"],
    ] as const) {
      const { code, err } = await runCommand([...typed.split(" "), "a", "b"]);
      assert.equal(code, EXIT_CODES.usage.code);
      assert.equal(err, `caucus: unknown command "${typed}"; did you mean ${meant}?\n`);
    }
  });

  it("explains its commands and every exit code", async () => {
    const { code, out } = await runCommand(["kv", "--help"]);
    assert.equal(code, 0);
    for (const name of ["kv get", "kv put", "kv delete", "kv list"]) assert.ok(out.includes(name));
    for (const { code: exit, doc } of Object.values(EXIT_CODES)) {
      assert.ok(out.includes(`${exit}  ${doc}`));
    }
    const get = await runCommand(["help", "kv", "get"]);
    assert.match(get.out, /^Usage: caucus kv get KEY \[OPTIONS\]\n/);
    assert.match(get.out, /^ {2}KEY\n {6}1 to 3,900 bytes of UTF-8\.$/m);
    assert.equal((await runCommand(["kv", "get", "--help"])).out, get.out);
  });
});

async function kvText(argv: readonly string[]): Promise<readonly [number, string, string]> {
  const { code, err, out } = await kv(argv);
  return [code, out, err];
}

test("caucus lease show prints all keys of a lease", () =>
  withClient(async (client, endpoint) => {
    const { id: lease } = await client.leases.grant(60_000);
    for (let first = 0; first < 1_100; first += 100) {
      const keys = Array.from({ length: 100 }, (_, n) => `k${first + n}`);
      const success = keys.map((key) => ({ op: "put", key, value: "", lease }) as const);
      await client.transaction({ success }).commit();
    }
    const { out } = await runCommand(["lease", "show", lease, "--endpoint", endpoint]);
    assert.equal(new Set(out.match(/^k\d+$/gm)).size, 1_100);
  }));
