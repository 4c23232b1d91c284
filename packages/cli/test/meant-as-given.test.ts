/** A command does what was meant, or says why not; and what it shows can't steer a terminal. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { gunzipSync, gzipSync } from "node:zlib";
import { CaucusError } from "@caucus/base";
import { needs } from "@caucus/base/testing";
import { newClusterText, parseValue, withSubcommands } from "@caucus/cli-base";
import { asConsulArchive } from "@caucus/node";
import { checkPrefix } from "../src/commands/client/literal.ts";
import { COMMANDS, loadAll } from "../src/commands.ts";
import { CAUCUS_BIN } from "../testing/caucus-process.ts";
import { type RunOptions, runCommand } from "../testing/run-command.ts";
import { withClient } from "../testing/served-client.ts";

function shellAt(endpoint: string): (line: string, options?: RunOptions) => Promise<string> {
  return async (line, options) => {
    const environment = { CAUCUS_ENDPOINT: endpoint, ...options?.environment };
    const { code, err, out } = await runCommand(line.split(" "), { ...options, environment });
    return `${code} ${out}${err}`.trim();
  };
}

function scratch(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "caucus-meant-"));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

test("a value that is missing or looks like an option replaces nothing", () =>
  withClient(async (client, endpoint) => {
    const run = shellAt(endpoint);
    const empty = { stdin: Buffer.alloc(0) };
    assert.match(await run("kv put k", { stdin: Buffer.from("piped") }), /^0 /);
    assert.match(await run("kv put k", empty), /^2 .*standard input is empty/);
    for (const line of ["k -V", "k -h", "k --version", "-V 1", "k --x", "k ---", "-file k"]) {
      assert.match(await run(`kv put ${line}`), /^2 .*put -- before it/);
    }
    assert.equal((await client.get("k"))?.value, "piped");
    for (const [line, value] of [
      ["-- -V", "-V"],
      ["-", ""],
      ["1", "1"],
      ["", ""],
    ]) {
      await run(`kv put k ${line}`, empty);
      assert.equal((await client.get("k"))?.value, value);
    }
    assert.match(await run("kv list --after --x"), /^2 .*write --after=VALUE/);
    assert.match(await run("kv put k -5"), /^0 /);
    assert.match(await run(`kv put k @${CAUCUS_BIN}`), /^2 .*--file stores the file/s);
    assert.equal((await client.get("k"))?.value, "-5");
    for (const text of ["@ann", "@/"]) assert.match(await run(`kv put k ${text}`), /^0 /);
    for (const line of ["web.hcl", "web.JSON --tag a"])
      assert.match(await run(`service register ${line}`), /^2 .*consul services register/);
    assert.match(await run("kv put -h"), /^0 Usage/);
    for (const word of ["list", "statu"]) {
      assert.match(await run(`backup ${word}`), /^2 .*verify, show, status/);
      assert.ok(!existsSync(word));
    }
    assert.match(await run("backup file\r"), /^2 .*line ends of Windows/);
  }));

test("the refusal of a * proposes no prefix that covers more than the pattern", () =>
  withClient(async (client, endpoint) => {
    const run = shellAt(endpoint);
    await client.write("tenants/a/data", "1");
    for (const [prefix, list] of [
      ["tenants/*/cache/", "tenants/"],
      ["tenants/*/cache/*", "tenants/"],
      ["certs/*.example.com/", "certs/"],
      ["*/cache/", "''"],
      ["$a/*/b", "'$a/'"],
    ]) {
      const said = await run(`kv delete --prefix ${prefix}`);
      assert.doesNotMatch(said, /did you mean|leave it out/);
      assert.ok(
        said.startsWith("2 ") && said.includes(`caucus kv list --keys-only -- ${list} `),
        said,
      );
    }
    for (const prefix of ["tenants/*", "tenants/**"])
      assert.match(await run(`kv delete --prefix ${prefix}`), /^2 .*did you mean "tenants\/"/);
  }));

test("a watch of a prefix with a * resumes, also if its last key is gone", () =>
  withClient(async (client, endpoint) => {
    await client.write("certs/*.example.com/key", "1");
    const { revision } = await client.delete("certs/*.example.com/key");
    const line = `kv watch certs/*.example.com/ --revision ${revision} -- /bin/sh -c false`;
    assert.match(await shellAt(endpoint)(line), new RegExp(`^1 .*--revision ${revision}`, "s"));
  }));

test("a * is not refused to a user who can't see whether keys begin with it", async () => {
  const list = () => Promise.reject(new CaucusError("permission_denied", "only write"));
  await checkPrefix({ list }, "certs/*.example.com/", { literal: false });
});

test("a shell's loop and its bytes that are not UTF-8 are noticed", needs("/proc"), (t) =>
  withClient(async (client, endpoint) => {
    const script = `caucus() { "${process.execPath}" "${CAUCUS_BIN}" "$@" 2>&1; echo "exit $?"; }
      printf 'a\\nb\\n' > list; caucus kv put whole < list
      while read name; do caucus kv put $name $UNSET; done < list
      caucus kv put latin "$(printf 'B\\374ro')"
      CAUCUS_LOCK="$(printf '\\374')" caucus kv put latin 1
      caucus kv put real "\uFFFD"`;
    const env = { CAUCUS_ENDPOINT: endpoint };
    const { stdout } = await promisify(execFile)("/bin/sh", ["-c", script], {
      cwd: scratch(t),
      env,
    });
    assert.match(
      stdout,
      /exit 0.*rest of a file.*exit 2.*argument 4 is not UTF-8.*exit 2.*CAUCUS_LOCK must be UTF-8.*exit 2.*exit 0/s,
    );
    assert.deepEqual(
      (await client.list("")).entries.map(({ key }) => key),
      ["real", "whole"],
    );
  }),
);

test("no path or name of any command takes a control character", async () => {
  const free = new Set<string>();
  for (const { schema } of withSubcommands(await loadAll(COMMANDS))) {
    for (const [field, spec] of Object.entries(schema)) {
      // Tables come from a file alone, and have rules of their own.
      if (spec.type === "tables") continue;
      if (parseValue(field, spec, ["D:\temp\node1"]).kind === "value") free.add(field);
    }
  }
  assert.deepEqual([...free].sort(), [
    "after",
    "etcdPassword",
    "lock",
    "prefix",
    "secret",
    "token",
  ]);
});

test("files that Windows has saved are read wherever a command takes one", (t) =>
  withClient(async (_, endpoint) => {
    const [run, file] = [shellAt(endpoint), join(scratch(t), "file")];
    const secret = (await run("secret create")).slice(2);
    const ca = await run("secret ca", { environment: { CAUCUS_SECRET: `\uFEFF${secret}` } });
    for (const [text, line, result] of [
      ["id = 7", "config show --conf", /^0 .*\bid +7 /s],
      [secret, "secret ca --secret-file", /^0 -----BEGIN CERTIFICATE/],
      ['{"success":[{"op":"put","key":"ü","value":"1"}]}', "kv txn --file", /^0 success/],
      ["a-token", `kv get ü --endpoint ${endpoint} --token-file`, /^0 1$/],
    ] as const) {
      writeFileSync(file, `\uFEFF${text}\r\n`, "utf16le");
      assert.match(await run(`${line} ${file}`), result);
      writeFileSync(file, "caucus-backup-1\n");
      assert.match(await run(`${line} ${file}`), /^2 .*it is a Caucus backup/);
    }
    assert.match(ca, /^0 /);
    const bytes = Buffer.from("\uFEFFvalue", "utf16le");
    await run("kv put raw", { stdin: bytes });
    assert.deepEqual((await runCommand(["kv", "get", "raw", "--endpoint", endpoint])).bytes, bytes);
  }));

test("a variable that is not ours gives a warning, and one that was meant for this command stops it", () =>
  withClient(async (_, endpoint) => {
    const run = (line: string, name: string): Promise<string> =>
      shellAt(endpoint)(line, { environment: { [name]: "1" } });
    assert.match(
      await run("kv put a 1", "CAUCUS_VERSION"),
      /^0 revision 2\ncaucus: warning: .*CAUCUS_VERSION/,
    );
    assert.equal(await run("kv get a", "CAUCUS_SERVICE_PORT"), "0 1");
    assert.match(await run("kv get a", "CAUCUS_DRY_RUN"), /^0 /);
    assert.match(await run("import -", "CAUCUS_DRY_RUN"), /^2 .*only as a flag/);
    assert.match(
      await run("kv put a 1", "CAUCUS_LOCK_TOKN"),
      /^2 .*did you mean CAUCUS_LOCK_TOKEN/,
    );
  }));

test("nothing that steers a terminal is shown raw, and a pipe gets the bytes", () =>
  withClient(async (client, endpoint) => {
    const run = shellAt(endpoint);
    const bad = "x\u009b2J\u202e\u001b[8m\u0007\r\u2066y";
    await client.write(bad, bad);
    for (const line of [
      `kv get ${bad}`,
      `kv get ${bad} --json`,
      `kv get ${bad}?`,
      "kv list",
      "kv list --keys-only",
      "export",
      `kv history ${bad}`,
      bad,
      `kv get a --${bad}`,
      `import ${bad}`,
      `backup show ${bad}`,
      `cluster logs ${bad}`,
    ]) {
      const shown = await run(line, { isTTY: true });
      assert.doesNotMatch(shown, /(?!\n)[\p{Cc}\p{Cf}]/u, line);
      if (!line.startsWith("cluster")) assert.match(shown, /\\u009b2J\\u202e/, line);
    }
    assert.equal(
      JSON.parse((await run(`kv get ${bad} --json`, { isTTY: true })).slice(2)).value,
      bad,
    );
    assert.equal(await run(`kv get ${bad}`), `0 ${bad}`);
  }));

test("JSON is escaped in a pipe too, which often ends at a terminal, and keeps its meaning", () =>
  withClient(async (client, endpoint) => {
    const bad = "x\u009b2J\u202e\u007f\u2028\u2066y";
    const { revision } = await client.write(bad, bad);
    for (const line of [
      `kv get ${bad} --json`,
      "kv list --json",
      `kv history ${bad} --json`,
      `kv changes --since ${revision - 1} --json`,
      `kv put ${bad} ${bad} --json`,
      "export",
    ]) {
      const { out } = await runCommand([...line.split(" "), `--endpoint=${endpoint}`]);
      assert.doesNotMatch(out, /[^\n -~]/, line);
      assert.ok(JSON.stringify(JSON.parse(out)).includes(bad), line);
    }
  }));

test("keys expire with --ttl, go by prefix, and their leases are found under either spelling", () =>
  withClient(async (client, endpoint) => {
    const run = shellAt(endpoint);
    const bytes = Buffer.from([0xff, 0, 1]);
    assert.match(await run("kv put .. --ttl 5m", { stdin: bytes }), /^0 revision/);
    assert.deepEqual(Buffer.from((await client.bytes().get(".."))?.value ?? []), bytes);
    const { lease } = JSON.parse((await run("kv get .. --json")).slice(2));
    const hex = BigInt(lease).toString(16);
    for (const id of [lease, hex, `0x${hex}`, `job/${hex}`]) {
      assert.match(await run(`lease show ${id}`), /^0 300000 of 300000 ms left, keys: 1\n\.\./, id);
    }
    assert.match(await run(`lease revoke ${hex}`), /^8 .*hexadecimal, which is written 0x/);
    assert.match(await run(`kv put a 1 --ttl 1s --lease ${lease}`), /^2 .*not both/);
    assert.match(await run(`kv put a/1 1 --lease job/${hex}`), /^0 /);
    for (const key of ["a/2", "ab"]) await client.write(key, "1");
    assert.match(await run("kv delete --prefix "), /^2 .*not empty/);
    assert.match(await run("kv delete --prefix a/"), /^0 revision \d+, keys deleted: 2$/);
    assert.match(await run("kv delete --prefix a/"), /^0 .*keys deleted: 0$/);
    assert.equal(await run("kv list --keys-only"), "0 ..\nab");
  }));

test("under a lock that is held, commands that change something work", () =>
  withClient(async (client, endpoint) => {
    await client.lock("job", async ({ token }) => {
      const options = {
        environment: { CAUCUS_LOCK: "job", CAUCUS_LOCK_TOKEN: `${token}` },
        stdin: Buffer.from('{"key":"a","value":"1"}'),
      };
      for (const line of [
        "import - --dry-run",
        "import -",
        "lease grant 1h",
        "kv put b 1 --ttl 1h",
        "kv compact 2",
      ]) {
        assert.match(await shellAt(endpoint)(line, options), /^0 /, line);
      }
    });
  }));

test("an observer refuses the options of a holder", async () => {
  for (const command of ["lock", "elect"]) {
    for (const flag of ["--ttl-ms", "--wait-ms", "--grace-ms"]) {
      // The extra word ends the command too, should the flag be let through.
      const { code, err } = await runCommand([command, "--observe", flag, "5000", "job", "extra"]);
      assert.equal(`${code} ${err.split(" has no effect with --observe")[0]}`, `2 caucus: ${flag}`);
    }
  }
});

test("a comma separates pairs only where it can't belong to a value", () => {
  for (const [text, ...pairs] of [
    ["a=1, b=2", "a=1", "b=2"],
    ["a=YQ==,b=2", "a=YQ==", "b=2"],
    ["hosts=a,b,c=1", "hosts=a,b", "c=1"],
    ["env=x,url=http://x/?a=1,b=2,c=3", "env=x", "url=http://x/?a=1,b=2,c=3"],
  ]) {
    const parsed = parseValue("--meta", { type: "pair-list", doc: "" }, [text ?? ""]);
    assert.deepEqual(parsed, { kind: "value", value: pairs });
  }
});

test("the readers of backups and audit logs name what they were given instead", async (t) => {
  const file = join(scratch(t), "file");
  const windows = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, "utf16le");
  for (const [content, named] of [
    [gzipSync("a").subarray(0, 12), /gzip is damaged or cut off/],
    [gzipSync("meta.json\0"), /snapshot of Consul/],
    ["meta.json\0", /snapshot of Consul.*--from-consul/],
    [Buffer.from(`${"00".repeat(16)}edda0ced`, "hex"), /snapshot of etcd.*caucus import FILE/],
    ['{"key":"a"}', /an export, which caucus import/],
    [windows('{"key":"a"}'), /an export/],
    ['\uFEFF[\n\t{\n\t\t"key": "a"', /dump of Consul/],
    ['{"header":{}}', /dump of etcd/],
    [windows("caucus-backup-1\n"), /PowerShell/],
  ] as const) {
    writeFileSync(file, content);
    for (const command of [
      ["backup", "verify"],
      ["backup", "show"],
    ])
      assert.match((await runCommand([...command, file])).err, named);
  }
  assert.match((await runCommand(["restore", file, "--data-dir", `${file}.d`])).err, /PowerShell/);
  writeFileSync(file, gzipSync("a"));
  assert.match(
    (await runCommand(["audit", "verify", file, "--offline"])).err,
    /no audit log.*gzip/,
  );
});

test("a reader that is given another command's file names that command, and sees no damage", async (t) => {
  const folder = scratch(t);
  const backup = Buffer.concat([Buffer.from("caucus-backup-2\n"), Buffer.alloc(600, 1)]);
  const manifest = { cluster: "c", revision: 1, term: 1 } as Parameters<typeof asConsulArchive>[1];
  const archive = await buffer(asConsulArchive(Readable.from([backup]), manifest));
  const ofBackups = ["restore FILE --data-dir DIR", "backup verify FILE", "export --backup FILE"];
  const [ofEtcd, ofKeys, ofAudit] = [
    "import FILE --data-dir DIR",
    "import FILE",
    "audit verify FILE --offline",
  ];
  const bolt = Buffer.from(`${"00".repeat(16)}edda0ced`, "hex");
  const restore = /Caucus backup; caucus restore/;
  for (const [name, content, readers, named] of [
    ["a", backup, [ofEtcd, ofKeys, ofAudit], restore],
    ["b.gz", gzipSync(backup), [ofEtcd, ofAudit], restore],
    ["c", archive, [ofEtcd, ofKeys, ofAudit], restore],
    ["d", gunzipSync(archive), [ofEtcd, ofKeys, ofAudit], restore],
    ["e", bolt, [...ofBackups, ofAudit], /caucus import FILE --data-dir/],
    ["f", '{"key":"a"}\n', [...ofBackups, ofEtcd, ofAudit], /import FILE reads, without/],
    ["g", '{"seq":1,"prev":"0","status":1}\n', [...ofBackups, ofEtcd, ofKeys], /audit verify/],
  ] as const) {
    const paths: Record<string, string> = { FILE: join(folder, name), DIR: join(folder, "data") };
    writeFileSync(join(folder, name), content);
    for (const reader of readers) {
      const { err } = await runCommand(reader.split(" ").map((word) => paths[word] ?? word));
      assert.match(err, named, `${reader} of ${name}: ${err}`);
      assert.doesNotMatch(err, /damaged/);
    }
  }
});

test("a suggested command can be pasted, whatever the name of its directory", async () => {
  const node = { cluster: "c", label: 1, revision: 1, tokens: 0, isSecured: false };
  const directory = "/it's my $HOME/*";
  const word = /--data-dir (.*) --listen HOST/.exec(newClusterText(node, directory))?.[1];
  assert.equal((await promisify(execFile)("sh", ["-c", `printf %s ${word}`])).stdout, directory);
});
