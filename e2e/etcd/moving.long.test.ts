/** `caucus import --from-etcd` with a real etcd. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { eventually, needs, startEtcd } from "@caucus/base/testing";
import { runCommand, scratchFolder } from "@caucus/cli/testing";
import { createSecret, rootCredentials } from "@caucus/security";
import { assertFollows, assertReportsCompaction } from "./following.ts";
import {
  assertFailsCleanly,
  assertMoves,
  assertNoticesChanges,
  base64,
  fill,
  importFrom,
  must,
  put,
  startServing,
} from "./moving.ts";

const run = promisify(execFile);
const { skip } = needs("etcd", "etcdctl", "openssl");

test("a store moves from etcd, and changes and failures meanwhile are told", {
  skip,
}, async (t) => {
  const folder = scratchFolder(t);
  let count = 0;
  const directory = (): string => join(folder, `${++count}`);
  await using etcd = await startEtcd(folder);
  assert.match((await importFrom(etcd.address, "--data-dir", directory())).out, /keys +0\n/);
  await fill(etcd.address);
  await assertMoves(etcd.address, directory());
  await assertNoticesChanges(etcd.address, directory);
  await assertFailsCleanly(etcd.address, directory());
  await assertFollows(etcd.address, directory());
  await assertReportsCompaction(etcd.address, directory());
});

test("large values after many small ones move, and other nodes join", { skip }, async (t) => {
  const folder = scratchFolder(t);
  await using etcd = await startEtcd(folder);
  for (let batch = 0; batch < 10; batch++) await putMany(etcd.address, `a/${batch}/`, 100);
  for (let at = 0; at < 50; at++) await put(etcd.address, `b/${at}`, "x".repeat(1_500_000));
  const directory = join(folder, "1");
  const { code, err, out } = await importFrom(etcd.address, "--data-dir", directory, "--json");
  assert.equal(code, 0, err);
  await using first = await startServing({ dataDirectories: [directory], secret: createSecret() });
  const { cluster } = first;
  const second = await cluster.add({ label: 2, flags: ["--join", cluster.node(1).apiAddress] });
  await second.start();
  const access = ["--endpoint", second.apiAddress, "--secret-file", cluster.secretFile];
  const save = ["backup", join(folder, "backup"), "--json", "--timeout-ms=60000", ...access];
  const backup = await eventually(
    "a backup of the second node",
    async () => {
      const ran = await runCommand(save);
      assert.equal(ran.code, 0, ran.err + second.output);
      return JSON.parse(ran.out);
    },
    180_000,
  );
  assert.deepEqual([backup.keys, backup.digest], [1_050, JSON.parse(out).digest]);
});

test("what etcdctl saves of Caucus is restored, and of etcd is explained", { skip }, async (t) => {
  const folder = scratchFolder(t);
  const save = async (address: string, name: string): Promise<string> => {
    await put(address, "hello", "world");
    await run("etcdctl", ["--endpoints", address, "snapshot", "save", join(folder, name)]);
    return join(folder, name);
  };
  await using etcd = await startEtcd(folder);
  await using caucus = await startServing();
  const [theirs, ours] = [await save(etcd.address, "theirs"), await save(caucus.etcd, "ours")];
  const directory = join(folder, "1");
  const commands = [
    ["backup", "show"],
    ["backup", "verify", "--deep"],
    ["restore", "--data-dir", directory],
  ];
  for (const command of commands) {
    assert.match(
      (await runCommand([...command, theirs])).err,
      /snapshot of etcd.*caucus import FILE/,
    );
    const { code, err } = await runCommand([...command, ours]);
    assert.equal(code, 0, err);
  }
  await using restored = await startServing({ dataDirectories: [directory] });
  const { kvs } = await must(restored.etcd, "kv/range", { key: base64("hello") });
  assert.equal(kvs?.[0]?.["value"], base64("world"));
});

function putMany(address: string, prefix: string, count: number): Promise<unknown> {
  const success = Array.from({ length: count }, (_, at) => ({
    request_put: { key: base64(prefix + at) },
  }));
  return must(address, "kv/txn", { success });
}

test("all that does not fit is named, and nothing is saved", { skip }, async (t) => {
  const folder = scratchFolder(t);
  const limits = ["--max-request-bytes=3000000"];
  await using etcd = await startEtcd(folder, "http", limits);
  await put(etcd.address, "\u001b".padEnd(5_000, "k"));
  await put(etcd.address, "huge", "x".repeat(2_000_000));
  await must(etcd.address, "lease/grant", { ID: "255", TTL: 9_000_000_000 });
  const { code, err } = await importFrom(etcd.address, "--data-dir", join(folder, "1"));
  assert.equal(code, 2);
  assert.match(err, /the key "\\u001bk+"…: key must have 1 to 3900 bytes, not 5000/);
  assert.match(err, /the key "huge": value must have at most \d+ bytes, not 2000000/);
  assert.doesNotMatch(err, /the lease/, "the longest TTL of etcd fits");
  assert.ok(!existsSync(join(folder, "1")));
});

test("etcd is read with TLS, a client certificate or a password", { skip }, async (t) => {
  const folder = scratchFolder(t);
  const at = (name: string): string => join(folder, name);
  const issue = (name: string, ...more: readonly string[]): Promise<unknown> =>
    run("openssl", [
      ...["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", `/CN=${name}`],
      ...["-keyout", at(`${name}.key`), "-out", at(`${name}.pem`), ...more],
    ]);
  await issue("ca");
  const signed = ["-CA", at("ca.pem"), "-CAkey", at("ca.key")];
  await issue("server", ...signed, "-addext", "subjectAltName=IP:127.0.0.1");
  for (const name of ["root", "nobody"]) await issue(name, ...signed);
  await using etcd = await startEtcd(folder, "https", [
    ...["--cert-file", at("server.pem"), "--key-file", at("server.key")],
    ...["--client-cert-auth", "--trusted-ca-file", at("ca.pem")],
  ]);
  const url = `https://${etcd.address}`;
  const asRoot = ["--cacert", at("ca.pem"), "--cert", at("root.pem"), "--key", at("root.key")];
  for (const line of ["put a 1", "user add root:pässword", "auth enable"])
    await run("etcdctl", ["--endpoints", url, ...asRoot, ...line.split(" ")]);

  const trust = ["--etcd-ca-file", at("ca.pem")];
  const as = (name: string, key = name): string[] => [
    ...[...trust, "--etcd-cert-file", at(`${name}.pem`), "--etcd-key-file", at(`${key}.key`)],
  ];
  writeFileSync(at("password"), "pässword\r\n");
  const user = [...as("nobody"), "--etcd-user", "root"];
  const cases: readonly (readonly [readonly string[], string, number, RegExp])[] = [
    [as("root"), "", 0, /keys +1\n/],
    [[...user, "--etcd-password-file", at("password")], "", 0, /keys +1\n/],
    [user, "pässword", 0, /keys +1\n/],
    [user, "wrong", 14, /invalid user ID or password/],
    [as("nobody"), "", 14, /permission denied.*may read all keys/],
    [as("root", "nobody"), "", 2, /is not the key of/],
    [trust, "", 6, /--etcd-cert-file/],
    [[], "", 6, /certificate.*--etcd-ca-file/],
  ];
  for (const [place, [flags, password, expected, text]] of cases.entries()) {
    const { code, err, out } = await runCommand(
      ["import", "--from-etcd", url, "--data-dir", at(`${place}`), ...flags],
      { environment: { CAUCUS_ETCD_PASSWORD: password } },
    );
    assert.match(out + err, text);
    assert.equal(code, expected, err);
  }
});

test("users and roles move with their passwords, which a file replaces, and outlast a restore", {
  skip,
}, async (t) => {
  const folder = scratchFolder(t);
  const at = (name: string): string => join(folder, name);
  await using source = await startEtcd(folder);
  const script = (flags: string, ...lines: string[]) =>
    run("bash", ["-ec", lines.map((line) => `etcdctl ${flags} ${line}`).join("\n")]);
  const { stdout } = await script(
    `--endpoints=${source.address}`,
    ...["lease grant 600", "put /app/a 1", "role add reader", "role add odd/name"],
    ...[
      "role grant-permission reader readwrite /app/ --prefix",
      "user add app:old",
      "user add root:pw",
    ],
    ...["user grant-role app reader", "user grant-role app odd/name", "auth enable"],
  );
  const lease = /^lease (\w+)/.exec(stdout)?.[1];
  const { code, err, out } = await runCommand(
    ["import", "--from-etcd", source.address, "--etcd-user=root", "--data-dir", at("data")],
    { environment: { CAUCUS_ETCD_PASSWORD: "pw" } },
  );
  assert.equal(code, 0, err);
  t.diagnostic(out);
  assert.match(out, /roles +2\nusers +2\n.*must change to https.*--secret-file SECRET/s);

  const secret = createSecret();
  writeFileSync(at("ca.pem"), (await rootCredentials([secret])).ca);
  writeFileSync(at("passwords"), "app:new\nroot:pw\n");
  const as = (etcd: string, user: string, ...lines: string[]) =>
    script(
      `--endpoints=https://${etcd} --cacert=${at("ca.pem")} --user=${user} --dial-timeout=20s`,
      ...lines,
    );
  {
    await using target = await startServing({ dataDirectories: [at("data")], secret });
    const { cluster, etcd } = target;
    const asRoot = [
      `--secret-file=${cluster.secretFile}`,
      `--endpoint=${cluster.node(1).apiAddress}`,
    ];
    await as(etcd, "app:old", "get /app/a");
    assert.equal(
      (await runCommand(["auth", "user", "passwords", at("passwords"), ...asRoot])).code,
      0,
    );
    await assert.rejects(as(etcd, "app:old", "get /app/a"), /invalid user ID or password/);
    await as(etcd, "root:pw", "user grant-role app etcd-leases");
    await as(etcd, "app:new", `put /app/b 2 --lease=${lease}`, `lease keep-alive --once ${lease}`);
    await as(etcd, "root:pw", `snapshot save ${at("saved")}`);
  }
  assert.equal((await runCommand(["backup", "verify", "--deep", at("saved")])).code, 0);
  assert.equal((await runCommand(["restore", at("saved"), "--data-dir", at("restored")])).code, 0);
  await using restored = await startServing({ dataDirectories: [at("restored")], secret });
  assert.equal(
    (await as(restored.etcd, "app:new", "get /app/ --prefix")).stdout,
    "/app/a\n1\n/app/b\n2\n",
  );
  await assert.rejects(as(restored.etcd, "app:new", "get /other"), /permission denied/);
});
