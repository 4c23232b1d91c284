/** The commands for backups, against one secured node that also has a schedule. */
import assert from "node:assert/strict";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { after, before, test } from "node:test";
import { silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { ProcessCluster, type Ran, runCommand, startCaucus } from "@caucus/cli/testing";
import { clientOf } from "@caucus/cli-base/client";
import { BackupSchedule } from "@caucus/daemon";
import { NO_BACKUPS, type RunningNode, readBackup } from "@caucus/node";
import { createSecret, rootCredentials } from "@caucus/security";

const root = mkdtempSync(join(tmpdir(), "caucus-backup-"));
const at = (...names: string[]): string => join(root, ...names);
const secret = createSecret();
let cluster: ProcessCluster;
let token: string;
let good: Buffer;

function caucus(argv: readonly string[], token?: string): Promise<Ran> {
  const access = ["--endpoint", cluster.node(1).apiAddress, "--secret-file", cluster.secretFile];
  if (token === undefined) return runCommand([...argv, ...access]);
  writeFileSync(at("token"), token);
  return runCommand([...argv, ...access, "--token-file", at("token")]);
}

async function ends(code: number, said: RegExp, running: Promise<Ran>): Promise<void> {
  const ran = await running;
  assert.match(ran.out + ran.err, said);
  assert.equal(ran.code, code, ran.err);
}

const newClient = () =>
  clientOf({ endpoint: [`https://${cluster.node(1).apiAddress}`], secretFile: cluster.secretFile });

before(async () => {
  const schedule = ["--backup-dir", at("scheduled"), "--backup-every-ms=1000", "--backup-keep=1"];
  cluster = await ProcessCluster.start({
    size: 1,
    secret,
    flags: [...schedule, "--gossip-look-ms=0", "--audit-file", at("audit")],
  });
  await caucus(["kv", "put", "k", "the value"]);
  token = (await newClient().auth.createToken({ name: "cron", roles: ["backup"] })).token;
  await ends(0, /keys +1\n/, caucus(["backup", at("good")], token));
  good = readFileSync(at("good"));
});

after(async () => {
  await cluster.stop();
  rmSync(root, { recursive: true });
});

test("a backup needs its right, is audited, and holds neither the secret nor a token", async () => {
  const other = await newClient().auth.createToken({ name: "other", roles: [] });
  await ends(14, /does not have the right backup/, caucus(["backup", at("denied")], other.token));
  await eventually("the line", () =>
    /token:cron.*"allowed"|"allowed".*token:cron/.test(readFileSync(at("audit"), "utf8")),
  );
  const parts: Uint8Array[] = [good];
  await readBackup(Readable.from([good]), async (records) => {
    parts.push(...records.flatMap(({ key, value }) => [key, value]));
  });
  const found = [
    "the value",
    "cron",
    secret.reveal().slice(-30),
    token.slice(-30),
    "PRIVATE KEY",
  ].filter((text) => Buffer.concat(parts).includes(text));
  assert.deepEqual(found, ["the value", "cron"]);
  assert.equal(statSync(at("good")).mode & 0o777, 0o600);
});

test("H179: a backup counts only once the command has saved it", async (t) => {
  const other = await ProcessCluster.start({ size: 1 });
  t.after(() => other.stop());
  const endpoint = other.node(1).apiAddress;
  const run = (...argv: string[]): Promise<Ran> => runCommand([...argv, "--endpoint", endpoint]);
  const countedAtMs = async (): Promise<number> =>
    (await clientOf({ endpoint: [`http://${endpoint}`] }).backupStatus()).downloadedAtMs;
  await ends(7, /is a backup of another cluster/, run("backup", at("good")));
  assert.equal(await countedAtMs(), 0);
  await ends(0, /keys/, run("backup", at("local"), "--local"));
  await run("kv", "put", "k", "v");
  await ends(0, /./, run("export", "--etcd-snapshot", at("trial"), "--dry-run"));
  assert.equal(await countedAtMs(), 0);
  for (const argv of [
    ["backup", at("other")],
    ["backup", "-"],
    ["export", "--etcd-snapshot", at("exported")],
  ]) {
    const beforeMs = await countedAtMs();
    assert.equal((await run(...argv)).code, 0);
    const afterMs = await countedAtMs();
    assert.ok(afterMs > beforeMs && afterMs <= Date.now(), argv.join(" "));
  }
});

test("a backup is saved from a node that takes no confirmation", async (t) => {
  const server = createServer(({ method }, response) => {
    response.setHeader("caucus-cluster", "c".repeat(32));
    if (method === "GET") return response.end(good);
    return response.writeHead(404).end(JSON.stringify({ code: "not_found", detail: "unknown" }));
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `--endpoint=127.0.0.1:${(server.address() as AddressInfo).port}`;
  await ends(0, /is saved, but/, runCommand(["backup", at("older"), endpoint]));
  assert.deepEqual(readFileSync(at("older")), good);
});

test("a backup goes through pipes, and says if it is local", async () => {
  const { bytes: stdin } = await caucus(["backup", "-", "--local"]);
  await ends(
    0,
    /local, so those of \d+ s may be missing/,
    runCommand(["backup", "show", "-"], { stdin }),
  );
  await ends(0, /trial restore/, runCommand(["backup", "verify", "--deep", "-"], { stdin }));
  await ends(2, /must be a regular file/, caucus(["backup", root]));
  await ends(1, /can't be written: ENOENT/, caucus(["backup", at("no", "such")]));
  await ends(2, /can't be read: ENOENT/, runCommand(["backup", "verify", at("none")]));
});

test("N142: a backup that is cut or interrupted fails, and leaves the older file", async (t) => {
  let finish = (response: ServerResponse): unknown => response.end();
  const server = createServer((_, response) =>
    response.write(good.subarray(0, 300), () => finish(response)),
  );
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const argv = [
    "backup",
    at("good"),
    `--endpoint=127.0.0.1:${(server.address() as AddressInfo).port}`,
  ];
  await ends(1, /offset 300: it is cut off/, runCommand(argv));
  finish = (response) => response.destroy();
  await ends(6, /the connection broke/, runCommand(argv));
  await using running = startCaucus(argv);
  finish = () => running.child.kill("SIGINT");
  assert.equal((await running.ended).code, 130);
  assert.deepEqual(readFileSync(at("good")), good);
  assert.deepEqual(
    readdirSync(root).filter((name) => name.endsWith(".part")),
    [],
  );
});

test("N142: verify and restore refuse an altered, a cut and a newer backup, and leave nothing", async () => {
  for (const [stdin, code, reason] of [
    [good.map((byte, place) => (place === 400 ? ~byte : byte)), 1, /offset 2\d\d: the checksum/],
    [good.subarray(0, -1), 1, RegExp(`offset ${good.length - 1}: it is cut off`)],
    [Buffer.from("caucus-backup-3\n"), 5, /offset 0: it has format version 3/],
  ] as const) {
    await ends(code, reason, runCommand(["backup", "verify", "-"], { stdin }));
    await ends(code, reason, runCommand(["restore", "-", "--data-dir", at("new")], { stdin }));
    assert.equal(existsSync(at("new")), false);
  }
});

test("scheduled backups replace old ones, are read back, and say when they fail", async () => {
  const client = newClient();
  const { revision } = await client.write("later", "lost");
  await eventually("a backup of that write", async () => {
    const status = await client.backupStatus();
    assert.ok(status.revision === revision && status.verifiedAtMs > 0 && status.downloadedAtMs > 0);
    assert.deepEqual(
      readdirSync(at("scheduled")).map((name) => at("scheduled", name)),
      [status.file],
    );
  });
  renameSync(at("scheduled"), at("unmounted"));
  writeFileSync(at("scheduled"), "");
  await eventually("the failure", () =>
    ends(1, /FAILING +node 1 could not save/, caucus(["backup", "status"])),
  );
});

test("damaged new backups are failures, and push out no good one", async (t) => {
  const directory = at("damaging");
  const manifest = await readBackup(Readable.from([good]));
  const damaged = (bytes: Uint8Array): Uint8Array =>
    bytes.map((byte, index) => (index === 200 ? ~byte : byte));
  let status = { ...NO_BACKUPS, verifiedAtMs: Date.now() };
  let nowMs = Date.now();
  const node = {
    service: { status: () => ({ label: 1, stateLevel: 6 }) },
    access: { dateMs: () => nowMs },
    backups: {
      status: () => status,
      open: async (): Promise<unknown> => ({
        manifest: { ...manifest, createdAtMs: nowMs },
        bytes: Readable.from([good]),
        close() {},
      }),
      async changeStatus(change) {
        status = { ...status, ...change(status) };
        return true;
      },
    },
  } as RunningNode;
  const schedule = new BackupSchedule({ directory, everyMs: 1_000, keep: 3 }, node, silentLogger);
  t.after(() => schedule.stop());
  const next = async (): Promise<string> => {
    nowMs += 10_000;
    await eventually(
      "an outcome",
      () => Math.max(status.succeededAtMs, status.failedAtMs) === nowMs,
    );
    return status.file;
  };
  const [, second, third] = [await next(), await next(), await next()];

  const handle = await open(at("good"));
  const writes = t.mock.method(
    Object.getPrototypeOf(handle),
    "appendFile",
    function (this: FileHandle, bytes: Uint8Array) {
      return this.write(damaged(bytes));
    },
  );
  await handle.close();
  const before = readdirSync(directory);
  await next();
  assert.match(status.error, /could not save .* does not read back/);
  assert.deepEqual(readdirSync(directory), before);
  writes.mock.restore();

  for (let round = 0; round < 3; round++) writeFileSync(await next(), damaged(good));
  assert.match(status.error, /could not read back .*offset/);
  assert.equal(status.failures, 3);
  assert.ok(existsSync(second) && existsSync(third));
  assert.equal(readdirSync(directory).length, 4);
});

test("S3-74: a backup is restored and recovered, with a new secret too, and clients notice", async () => {
  const node = cluster.node(1);
  const directory = ["--data-dir", node.dataDirectory];
  const restore = (): Promise<Ran> => runCommand(["restore", at("good"), ...directory]);
  const recover = (answer: string, ...flags: string[]): Promise<Ran> =>
    runCommand(["recover", ...directory, ...flags], { stdin: Buffer.from(`${answer}\n`) });
  const client = newClient();
  await client.get("k");
  await ends(4, /in use by another process/, recover(""));
  await node.kill();
  await ends(4, /has the data of a node \(db, fence, identity\)/, restore());
  rmSync(node.dataDirectory, { recursive: true });
  mkdirSync(join(node.dataDirectory, "lost+found"), { recursive: true });
  writeFileSync(join(node.dataDirectory, "stray"), "");
  await ends(4, /contains "stray"/, restore());
  await ends(4, /not the data directory of a node/, recover(""));
  rmSync(join(node.dataDirectory, "stray"));
  await ends(0, /Tokens taken over: 1\./, restore());

  const consent = "acknowledged writes may be lost";
  await ends(2, /are lost, even if.*add --unsafe/s, recover(consent));
  await ends(2, /nothing was changed/, recover("yes", "--unsafe"));
  await ends(0, /The old data is in .*before-recovery/, recover(consent, "--unsafe"));

  const fresh = createSecret();
  writeFileSync(cluster.secretFile, fresh.reveal());
  node.tls = await rootCredentials([fresh]);
  await node.start();
  await eventually("the old client notices", () =>
    assert.rejects(client.get("k"), { code: "wrong_cluster" }),
  );
  await ends(0, /keys +1\n/, caucus(["backup", at("again")], token));
  await ends(0, /^the value/, caucus(["kv", "get", "k"]));
});

test("K197: a backup right after a compaction lacks the values that were removed", async () => {
  const client = newClient();
  // The sweep takes the oldest revisions first, and needs several entries for these.
  for (let round = 0; round < 150; round++)
    await Promise.all(Array.from({ length: 10 }, (_, n) => client.write(`churn/${n}`, "v")));
  await client.write("small", "hunter2");
  await client.write("large", "hunter2".repeat(500));
  await client.write("small", "new");
  const { revision } = await client.delete("large");
  await client.compact(revision);
  let text = "";
  await readBackup(client.backup({ record: false }), async (records) => {
    text += records.map(({ value }) => Buffer.from(value).toString("latin1")).join();
  });
  assert.ok(text.includes("the value") && !text.includes("hunter2"));
});
