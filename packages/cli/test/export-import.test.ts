/** `caucus export` and `caucus import`, against the real HTTP server and the real state. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { COMMANDS } from "../src/commands.ts";
import { runCaucus } from "../src/run-caucus.ts";
import { type Ran, runCommand } from "../testing/run-command.ts";
import { withClient } from "../testing/served-client.ts";

const line = (key: string, value: unknown = "1", more: object = {}): string =>
  `${JSON.stringify({ key, value, ...more })}\n`;
const many = (count: number): string =>
  Array.from({ length: count }, (_, at) => line(`a/${1_000 + at}`)).join("");

function run(endpoint: string, words: string, input: string | Buffer = ""): Promise<Ran> {
  return runCommand([...words.split(" "), "--endpoint", endpoint], { stdin: Buffer.from(input) });
}

test("an export has what was imported, byte for byte, at one revision and without leased keys", () =>
  withClient(async (client, endpoint) => {
    const binary = '{"key":"YS//","key_encoding":"base64","value":"/wA=","encoding":"base64"}\n';
    const lines = many(1_100) + line("a/large", "x".repeat(2 ** 20)) + line("a/ü\n", "") + binary;
    assert.equal((await run(endpoint, "import -", lines + line("b"))).out, "imported 1104 keys\n");
    await using lease = await client.lease({ ttlMs: 60_000 });
    const { revision } = await client.write("a/leased", "1", { lease });
    const printed = { out: "", err: "" };
    const exportTo = (written: () => Promise<Error | undefined>): Promise<number> =>
      runCaucus(["export", "--prefix", "a/", "--endpoint", endpoint], COMMANDS, {
        stdout: {
          write(chunk, done) {
            printed.out += chunk;
            void written().then(done);
          },
        },
        stderr: { write: (text) => (printed.err += text) },
        stdin: assert.fail,
        environment: {},
      });
    assert.equal(await exportTo(async () => void (await client.write("a/2099", "meanwhile"))), 0);
    assert.ok(printed.out === lines);
    assert.equal(
      printed.err,
      `exported 1103 keys at revision ${revision}; left out 1 key with a lease\n`,
    );
    assert.equal(
      (await run(endpoint, `export --prefix a/2099 --revision ${revision}`)).out,
      line("a/2099"),
    );
    assert.equal((await run(endpoint, "export --revision 999999")).code, 2);
    assert.equal(await exportTo(async () => new Error("the pipe is closed")), 1);
    const full = Object.assign(new Error("the disk is full"), { code: "ENOSPC" });
    assert.equal(await exportTo(async () => full), 10);
  }));

test("K134: flags pass through an export and an import with all their bits", () =>
  withClient(async (client, endpoint) => {
    const [most, ofLock] = ["18446744073709551615", "3304740253564472344"];
    const dump = `[{"key":"a","flags":${most},"value":"MQ=="},{"key":"b","flags":0,"value":"MQ=="}]`;
    assert.match((await run(endpoint, "import - --dry-run", dump)).out, RegExp(`flags ${most}\n`));
    await run(endpoint, "import -", dump);
    await run(
      endpoint,
      "import -",
      `[{"Key":"c","Flags":${ofLock},"Value":"MQ==","ModifyIndex":1}]`,
    );
    const lines = line("a", "1", { flags: most }) + line("b") + line("c", "1", { flags: ofLock });
    assert.equal((await run(endpoint, "export")).out, lines);
    for (const existing of ["refuse", "keep", "overwrite"]) {
      await run(endpoint, `import - --existing ${existing} --prefix ${existing}/`, lines);
      const { out } = await run(endpoint, `export --prefix ${existing}/`);
      assert.equal(out.replaceAll(`${existing}/`, ""), lines);
    }
    await client.write("a", "1");
    assert.equal((await run(endpoint, "export --prefix a")).out, line("a"));
    for (const flags of ["", "-1", "0x1", "18446744073709551616"]) {
      const refused = client.transaction({ success: [{ op: "put", key: "a", value: "", flags }] });
      await assert.rejects(refused.commit(), /flags must be an integer/);
    }
  }));

test("kv put keeps the flags of a key, also with a lease", () =>
  withClient(async (client, endpoint) => {
    await client.write("a", "1", { flags: "42" });
    const { id } = JSON.parse((await run(endpoint, "lease grant 1m --json")).out);
    for (const [value, more] of [
      ["2", ""],
      ["3", ` --lease ${id}`],
    ]) {
      const { err, out } = await run(endpoint, `kv put a ${value} --json${more}`);
      const found = await client.get("a");
      assert.deepEqual([err, found?.value, found?.flags], ["", value, "42"]);
      assert.equal(JSON.parse(out).revision, found?.modRevision);
    }
    const numbered = await run(endpoint, "kv put a 4 --ttl 2m --session 1 --sequence 1");
    assert.match(numbered.err, /flags 42.*--lease\n$/);
    assert.equal((await run(endpoint, "kv put a 4 --ttl 2m")).err, "");
    const { flags, lease = "", value } = (await client.get("a")) ?? {};
    assert.deepEqual([value, flags, (await client.leases.show(lease)).ttlMs], ["4", "42", 120_000]);
    await assert.rejects(client.write("a", "", { flags: "-1" }), /flags must be an integer/);
  }));

test("an import overwrites nothing unless it is told to, and says how far it came", () =>
  withClient(async (client, endpoint) => {
    await client.write("a/1260", "old");
    const refused = await run(endpoint, "import -", many(300));
    assert.equal(refused.code, 11);
    assert.match(refused.err, /line 261: the key "a\/1260" exists already.*only lines 1 to 250/);
    const kept = await run(endpoint, "import - --existing keep --json", many(300));
    assert.deepEqual(JSON.parse(kept.out), { imported: 49, kept: 251 });
    assert.equal((await client.get("a/1260"))?.value, "old");
    await run(
      endpoint,
      "import - --existing overwrite",
      `${line("a/1260")}\r\n${line("a/1260", "last").trim()}`,
    );
    assert.equal((await client.get("a/1260"))?.value, "last");
  }));

test("a bad line is refused by its number, and nothing of its file is written", (t) =>
  withClient(async (client, endpoint) => {
    const directory = mkdtempSync(join(tmpdir(), "caucus-import-"));
    t.after(() => rmSync(directory, { recursive: true }));
    const file = join(directory, "keys");
    for (const [bad, problem] of [
      ['{"key":"a","val', "it must be a JSON object"],
      ["null", "it must be a JSON object"],
      ["\xff", "it must be UTF-8"],
      [line("k", 1), "value must be a string"],
      [line(""), "key must have 1 to 3900 bytes, not 0"],
      [line("\0".repeat(1_951)), "key must have 1 to 3900 bytes, not 3902"],
      [line("\ud800"), "key must be valid utf-8"],
      [line("k", "x".repeat(1536 * 1024 + 1)), "value must have 0 to 1572864 bytes"],
      [line("k", "?", { encoding: "base64" }), "value must be valid base64"],
      [line("k", "", { encoding: "hex" }), 'encoding must be utf-8 or base64, not "hex"'],
      [line("k", "", { lease: "1" }), "a field must be one of"],
    ]) {
      writeFileSync(file, many(300) + bad, "latin1");
      const { code, err } = await run(endpoint, `import ${file}`);
      assert.ok(code === 2 && err.includes(`line 301: ${problem}`), err);
    }
    writeFileSync(file, many(300) + line("a/1000"));
    assert.match((await run(endpoint, `import ${file}`)).err, /lines 1 and 301 have the same key/);
    assert.match((await run(endpoint, `import ${directory}`)).err, /can't be read \(EISDIR\)/);
    assert.match((await run(endpoint, `import ${file}-not`)).err, /can't be read \(ENOENT\)/);
    assert.deepEqual((await client.list("")).entries, []);
  }));

test("E19: no import takes what a failed export has printed for the whole", () =>
  withClient(async (client, endpoint) => {
    await run(endpoint, "import -", many(1_100));
    let out = "";
    const code = await runCaucus(["export", "--endpoint", endpoint], COMMANDS, {
      stdout: {
        async write(chunk, done) {
          out += chunk;
          await client.compact((await client.write("b", "1")).revision);
          done?.();
        },
      },
      stderr: { write: () => {} },
      stdin: assert.fail,
      environment: {},
    });
    assert.equal(code, 13);
    const imported = await run(endpoint, "import - --prefix copy/", out);
    assert.match(`${imported.code} ${imported.err}`, /^2 .*line 1000: .*last line cut off/);
  }));

test("E19: an export for Consul prints nothing if Consul would refuse a key", () =>
  withClient(async (client, endpoint) => {
    const fitting = ["a b", "a..b", "a/", "b%2Fc", "ü/€?#", "50% off..", "%2e%2e/%zz", "%FF"];
    const refused = ["/a", "a//b", "a/./b", "..", "a\nb", "on\u00a0call", "a\u200bb", "a\ue000"];
    refused.push(" a", "a ", "..%2Fa", "a/%2e%2E/b");
    refused.push("my%20file", "v1..v2%3Adiff", "a b%2Fc", "%FF.%2e");
    for (const key of [...fitting, ...refused]) await client.write(key, "1");
    await client.write("most", "x".repeat(512 * 1_024));
    await client.write("over", "x".repeat(512 * 1_024 + 1));
    const { code, err, out } = await run(endpoint, "export --for-consul");
    assert.deepEqual([code, out, err.match(/[:,] "[^"]*"(?=,\s"|\n)/g)?.length], [11, "", 17], err);
    const keysOf = async (more: string): Promise<string[]> =>
      JSON.parse((await run(endpoint, `export --for-consul --accept-losses keys${more}`)).out).map(
        ({ key }: { key: string }) => key,
      );
    assert.deepEqual(new Set(await keysOf("")), new Set([...fitting, "most"]));
    assert.ok((await keysOf(" --consul-value-bytes-max 600000")).includes("over"));
  }));
