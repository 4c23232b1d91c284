/** `caucus export --etcd-snapshot`, judged by our own reader. programs/etcd/leaving.test.ts has the real etcd. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  type Ran,
  RegistryCluster,
  runCommand,
  SmallDisk,
  scratchFolder,
  startCaucus,
  whyNoDisks,
  withCluster,
} from "@caucus/cli/testing";
import { EtcdDatabase } from "@caucus/etcd";
import { createSecret, isPasswordOf } from "@caucus/security";
import { ConsulApi } from "../consul/consul-api.ts";
import { fill, put, startServing } from "./moving.ts";

function exportTo(file: string, ...flags: readonly string[]): Promise<Ran> {
  return runCommand(["export", "--etcd-snapshot", file, ...flags]);
}

async function contentOf(path: string) {
  await using file = await open(path);
  const database = await EtcdDatabase.open(file, new AbortController().signal);
  const values: Record<string, string> = {};
  for await (const batch of database.history())
    for (const { key, record } of batch)
      values[`${Buffer.from(key)}`] = `${Buffer.from(record?.value ?? [])}`;
  const [ttlsMs, rights] = [await database.ttlsMs(), await database.rights()];
  assert.deepEqual(database.state(), { doubts: [], warnings: [] });
  return { values, ttlsMs, rights, users: database.users() };
}

test("E16: an export through an agent names all that etcd can't hold", async (t) => {
  const folder = scratchFolder(t);
  await using cluster = await RegistryCluster.start();
  const agent = await cluster.addAgent("edge");
  const consul = new ConsulApi(cluster.members.node(1));
  const session = async (Behavior: string): Promise<string> =>
    (
      await eventually("a session", () =>
        consul.ok<{ ID: string }>("PUT session/create", { Behavior }),
      )
    ).ID;
  const [large, ending] = ["x".repeat(5_000), await session("release")];
  await consul.ok(`PUT kv/released?acquire=${ending}`, large);
  await consul.ok(`PUT kv/held?acquire=${await session("release")}&flags=7`, "1");
  await consul.ok(`PUT kv/brief?acquire=${await session("delete")}`, "2");
  for (const value of [large, `${large}y`]) await consul.ok("PUT kv/large", value);
  // The value of `released` stays under the revision before those of `large`.
  await consul.ok(`PUT session/destroy/${ending}`, "");
  await consul.ok("PUT catalog/register", {
    Node: "db",
    Address: "::1",
    Service: { Service: "pg" },
  });
  await cluster.caucus("kv", "put", "disposable", "3", "--ttl", "600500ms");

  const [file, endpoint] = [join(folder, "snapshot"), `--endpoint=${agent.apiAddress}`];
  const accepting = "--accept-losses=flags,services";
  const dry = await eventually("the agent forwards", async () => {
    const ran = await exportTo(file, endpoint, "--dry-run", accepting);
    assert.equal(ran.code, 0, ran.err);
    return ran;
  });
  for (const more of [[], ["--dry-run"]]) {
    const { code, err } = await exportTo(file, endpoint, ...more);
    assert.match(
      `${code} ${err}`,
      /^11 .*\n {2}flags: .*"held"\n {2}services: .*\(1\): "db"\n.*losses flags,services\n$/,
    );
  }
  assert.deepEqual(readdirSync(folder), []);
  const { err, out } = await exportTo(file, endpoint, accepting);
  for (const line of [
    /keys +4\nleases +1\n/,
    /Consul session would delete \(1\): "brief"/,
    /locks of Consul sessions, whose keys stay \(1\): "held"/,
    /flags of keys \(1\): "held"/,
    /Consul's sessions \(2\)/,
    /service instances, including the members' own \([1-9]\)/,
    /AUTHENTICATION IS OFF/,
    new RegExp(`bytes +${statSync(file).size}\n`),
  ])
    for (const printed of [dry.out, out]) assert.match(printed, line, err);
  assert.doesNotMatch(out, /^ {2}etcd .*(--quota-backend-bytes|--max-request-bytes|--cert-file)/m);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  const { rights, ttlsMs, values } = await contentOf(file);
  assert.deepEqual(values, { released: large, held: "1", large: `${large}y`, disposable: "3" });
  assert.deepEqual([[...ttlsMs.values()], rights.hasAuth], [[601_000], false]);
});

test("E16: a secured cluster gives a snapshot that opens nothing, and locks nobody out", async (t) => {
  const folder = scratchFolder(t);
  const at = (name: string): string => join(folder, name);
  await using cluster = await RegistryCluster.start({ secret: createSecret() });
  const endpoint = `--endpoint=https://${cluster.members.node(1).apiAddress}`;
  const asRoot = [endpoint, `--secret-file=${cluster.members.secretFile}`];
  const caucus = async (line: string): Promise<string> => {
    const { code, err, out } = await runCommand([...line.split(" "), ...asRoot]);
    assert.equal(code, 0, err);
    return out;
  };
  await eventually("a role", () => caucus("auth role set logs read,write=logs/* metrics"));
  for (const user of [
    "root --roles admin",
    "app --roles logs,reader",
    "off",
    "off --disabled",
    "host",
  ])
    await caucus(`auth user set user:${user}`);
  await caucus("auth user set cert:host --disabled");
  await caucus("auth quota set jobs/ --keys-max 2");
  writeFileSync(at("passwords"), "root:old\napp:old\n");
  await caucus(`auth user passwords ${at("passwords")}`);
  writeFileSync(at("ca"), (await runCommand(["secret", "ca", asRoot[1] ?? ""])).out);
  const as = async (role: string): Promise<string[]> => {
    const token = await caucus(`auth token create of-${role} --roles ${role}`);
    writeFileSync(at(role), token, { mode: 0o600 });
    return [endpoint, `--ca-file=${at("ca")}`, `--token-file=${at(role)}`];
  };
  const [reader, backup] = [await as("reader"), await as("backup")];
  assert.equal((await exportTo(at("on"), ...reader, "--without-auth")).code, 14);
  const accepting = "--accept-losses=access";
  const lockedOut = await exportTo(at("on"), ...backup);
  assert.match(`${lockedOut.code} ${lockedOut.err}`, /^2 .*--root-password-file.*--without-auth/);
  assert.equal((await exportTo(at("on"), ...backup, "--dry-run")).code, 2);

  writeFileSync(at("password"), "nëw\n");
  const withRoot = [...backup, `--root-password-file=${at("password")}`];
  const refused = await exportTo(at("on"), ...withRoot);
  assert.match(
    `${refused.code} ${refused.err}`,
    /^11 .*access: LOCKS OUT "token:of-reader", because/s,
  );
  const on = await exportTo(at("on"), ...withRoot, accepting);
  for (const line of [
    /authentication +on/,
    /users that are disabled \(1\): "off"/,
    /LOCKS OUT "app", until you set their passwords/,
    /LOCKS OUT "app" from changing or locking some keys/,
    /grants of roles.*"logs"/,
    /rights of roles.*"logs"/,
    /tokens and invitations \(2\): .*"of-backup"/,
    /quotas of prefixes \(1\): "jobs\/"/,
  ])
    assert.match(on.out, line, on.err);
  const { rights, users } = await contentOf(at("on"));
  assert.deepEqual([rights.hasAuth, [...users.keys()]], [true, ["app", "root"]]);
  assert.deepEqual(users.get("app"), { roles: ["caucus.reader", "logs"], hash: "" });
  assert.ok(await isPasswordOf(users.get("root")?.hash, "nëw"));
  const logs = rights.records.find(({ name }) => name === "logs");
  assert.deepEqual(logs?.kind === "role" && logs.grants.map(({ verbs }) => verbs), [["read"]]);

  const open = await exportTo(at("off"), ...backup, "--without-auth", accepting);
  assert.match(`${open.code} ${open.err}`, /^11 .*disabled users into etcd: cert:host, user:off\./);
  for (const user of ["cert:host", "user:off"]) await caucus(`auth user set ${user} --enabled`);
  const off = await exportTo(at("off"), ...backup, "--without-auth", accepting);
  assert.match(off.out, /LOCKS OUT "app", "root" unless they show a certificate/);
  assert.match(off.out, /AUTHENTICATION IS OFF.*\n {2}etcd [^\n]* --client-cert-auth /s);
  assert.equal((await contentOf(at("off"))).rights.hasAuth, false);
});

test("E19: each way in and each call that etcd lacks is a loss, and no flag lets a disabled user in", async (t) => {
  const folder = scratchFolder(t);
  await using source = await startServing({ secret: createSecret() });
  const { cluster } = source;
  const asRoot = [
    `--endpoint=${cluster.node(1).apiAddress}`,
    `--secret-file=${cluster.secretFile}`,
  ];
  writeFileSync(join(folder, "password"), "new");
  let count = 0;
  /** Returns the exit code and the error of an export after these commands. */
  const after = async (lines: readonly string[], ...more: string[]): Promise<string> => {
    for (const line of lines)
      await eventually(line, async () => {
        const { code, err } = await runCommand(["auth", ...line.split(" "), ...asRoot]);
        assert.equal(code, 0, err);
      });
    const file = join(folder, `${++count}`);
    const { code, err } = await exportTo(
      file,
      `--root-password-file=${folder}/password`,
      ...asRoot,
      ...more,
    );
    assert.equal(existsSync(file), code === 0);
    return `${code} ${err}`;
  };
  const kubernetes = "role set kubernetes read,write,delete=compact_rev_key history:compact";
  assert.match(await after([kubernetes]), /^11 .*LOCKS OUT every client/s);
  const ordinary = ["user set cert:api --roles kubernetes", "token create watcher --roles monitor"];
  assert.equal(await after(ordinary), "0 ");
  for (const [role, lost] of [
    ["read,write,delete=service/*", "the JSON gateway"],
    ["lock,read=service/*", "changing or locking some keys"],
    ["backup", "saving snapshots"],
    ["cluster:operate", "defragmenting"],
    ["auth:manage", "managing users"],
  ]) {
    const lines = [`role set some ${role}`, "user set cert:patroni --roles some"];
    assert.match(await after(lines), new RegExp(`^11 .*LOCKS OUT "patroni" from ${lost}`, "s"));
  }

  const accepting = "--accept-losses=access";
  const disabled = ["user set user:app --roles reader", "user set cert:app --disabled"];
  assert.equal(await after([...disabled, "settings --etcd-users on"], accepting), "0 ");
  assert.ok(!(await contentOf(join(folder, `${count}`))).users.has("app"));
  writeFileSync(join(folder, "passwords"), "web:secret\n");
  const underEtcdsRules = await after([
    ...["patroni", "web"].map((name) => `user set user:${name} --roles reader`),
    `user passwords ${folder}/passwords`,
  ]);
  assert.match(underEtcdsRules, /^11 .*LOCKS OUT "patroni" from the JSON gateway/s);
  assert.match(underEtcdsRules, /LOCKS OUT "web" unless they show a certificate/);
  await after(["settings --etcd-users off"]);
  for (const user of ["cert:spiffe://example.test/api", "cert:root"]) {
    const said = await after([`user set ${user} --disabled`], accepting);
    assert.match(said, new RegExp(`^11 .*disabled users into etcd: .*${user}`));
  }
});

test("a cluster that still admits clients without a credential says that etcd will too", async (t) => {
  const flags = ["--security-mode=mixed"];
  await using cluster = await RegistryCluster.start({ secret: createSecret(), flags });
  const file = join(scratchFolder(t), "snapshot");
  assert.match(await cluster.caucus("export", "--etcd-snapshot", file), /AUTHENTICATION IS OFF/);
});

test("without a leader, the export says how to get a backup of one node", async (t) => {
  const folder = scratchFolder(t);
  const at = (name: string): string => join(folder, name);
  await withCluster({}, async (cluster) => {
    await Promise.all([cluster.node(2).kill(), cluster.node(3).kill()]);
    const endpoint = `--endpoint=${cluster.node(1).apiAddress}`;
    const { err } = await exportTo(at("snapshot"), endpoint, "--timeout-ms=500");
    assert.match(err, /Without a leader, caucus backup --local /);
    await runCommand(["backup", at("backup"), "--local", endpoint]);
    const { out } = await exportTo(at("snapshot"), `--backup=${at("backup")}`);
    assert.match(out, /the backup is of one node, and may lack the last writes/);
  });
});

test("E17: an export that fails leaves no file, and replaces none", async (t) => {
  const folder = scratchFolder(t);
  const [backup, file] = [join(scratchFolder(t), "backup"), join(folder, "snapshot")];
  {
    await using source = await startServing();
    await fill(source.etcd);
    await put(source.etcd, "random", randomBytes(500_000).toString("hex"));
    await runCommand(["backup", backup, `--endpoint=${source.cluster.node(1).apiAddress}`]);
  }
  const whole = readFileSync(backup);
  const fromInput = ["export", "--etcd-snapshot", file, "--backup", "-"];

  await t.test("a damaged backup", async () => {
    const flipped = whole.map((byte, at) => (at === whole.length >> 1 ? ~byte : byte));
    for (const stdin of [flipped, whole.subarray(0, -1), Buffer.from("text")]) {
      const { code, err } = await runCommand(fromInput, { stdin });
      assert.match(`${code} ${err}`, /^1 .*the backup fails at offset/);
    }
  });
  await t.test("flags that can't be honoured", async () => {
    const long = `${backup}.password`;
    writeFileSync(long, "ä".repeat(37));
    const to = `--backup ${backup} --etcd-snapshot`;
    for (const [line, expected] of [
      [`${to} ${backup}`, /^2 .*exists already/],
      [`${to} -`, /^2 .*must name a file/],
      [`${to} ${folder}/no/file`, /^1 .*can't be written \(ENOENT\)/],
      [`${to} ${file} --prefix a`, /^2 .*can't be used with --prefix/],
      [`${to} ${file} --revision 1`, /^2 .*can't be used with --revision/],
      [`${to} ${file} --root-password-file ${long}`, /^2 .*one line of 1 to 72 bytes/],
      [`--backup ${folder} --etcd-snapshot ${file}`, /^2 .*it is a directory, not a file/],
      [`--backup ${backup} --dry-run`, /^2 .*needs --etcd-snapshot/],
    ] as const) {
      const { code, err } = await runCommand(["export", ...line.split(" ")]);
      assert.match(`${code} ${err}`, expected);
    }
    assert.deepEqual(readFileSync(backup), whole);
  });
  await t.test("Ctrl+C", async () => {
    await using command = startCaucus(fromInput);
    // This is more than a pipe holds, so the command is reading when it has been taken.
    await new Promise((resolve) => command.child.stdin?.write(whole.subarray(0, -1), resolve));
    command.child.kill("SIGINT");
    await command.ended;
    assert.match(command.printed(), /interrupted by SIGINT; nothing was saved/);
  });
  await t.test("a full disk", { skip: whyNoDisks("ext4") }, async () => {
    // The first has no room to sort the keys, and the second none for the snapshot.
    for (const mebibytes of [2, 5]) {
      const disk = new SmallDisk(mebibytes);
      try {
        const { err } = await exportTo(join(disk.path, "snapshot"), `--backup=${backup}`);
        assert.match(err, /can't be written \(ENOSPC\); nothing was saved/);
        assert.deepEqual(readdirSync(disk.path), ["lost+found"]);
      } finally {
        disk.remove();
      }
    }
  });
  assert.deepEqual(readdirSync(folder), []);
  const { err, out } = await runCommand([...fromInput, "--json"], { stdin: whole });
  assert.equal(JSON.parse(out).keys, 127, err);
  assert.equal((await contentOf(file)).values["large"]?.length, 1_500_000);
});
