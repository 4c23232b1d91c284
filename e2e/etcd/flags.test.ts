/** One test for each row of the guide's table of etcd's flags, named by the row's first flag. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type StartNodeOptions, startNode } from "@caucus/cli";
import { runCommand, scratchFolder } from "@caucus/cli/testing";
import { authorityBundle, createSecret } from "@caucus/security";
import { certificateFor, type HttpsOptions, requestHttps } from "@caucus/security/testing";
import { ALL, base64, call, freeAddress, must, put } from "./moving.ts";

const GUIDE = readFileSync(new URL("../../docs/reference/etcd-api.md", import.meta.url), "utf8");
const TABLE = (/^\| etcd \| Caucus \|\n.*\n((?:\|.*\n)+)/m.exec(GUIDE)?.[1] ?? "")
  .trim()
  .split("\n");
const ELECTION_TIMEOUT_MS = 2_000;
const KEY = { key: base64("k") };

type Member = Awaited<ReturnType<typeof startMember>>;
type Rows<Setting> = Readonly<Record<string, (setting: Setting) => Promise<unknown>>>;

async function startMember(t: TestContext, options: StartNodeOptions) {
  const folder = scratchFolder(t);
  const places = {
    listen: options.listen ?? (await freeAddress()),
    etcdAddr: await freeAddress(),
    healthAddr: await freeAddress(),
    dataDir: join(folder, "data"),
    logFile: join(folder, "log"),
  };
  const node = await startNode({ ...places, diskReserveBytes: 2 ** 24, ...options });
  const command = async (...argv: string[]): Promise<string> => {
    const { code, err, out } = await runCommand([...argv, `--endpoint=${node.endpoint}`]);
    assert.equal(code, 0, err);
    return out;
  };
  const log = (): string => readFileSync(places.logFile, "utf8");
  return { ...places, node, command, log, [Symbol.asyncDispose]: () => node.kill() };
}

async function page(place: string, method = "GET"): Promise<string> {
  const headers = { accept: "text/plain" };
  const answer = await fetch(`http://${place}`, {
    method,
    headers,
    body: method === "GET" ? null : "{}",
  });
  return `${answer.status} ${await answer.text()}`;
}

const membersAt = ({ etcdAddr }: Member) => page(`${etcdAddr}/v3/cluster/member/list`, "POST");
const statusAt = async ({ etcdAddr }: Member) =>
  JSON.parse((await page(`${etcdAddr}/v3/maintenance/status`, "POST")).slice(4));

const ALONE: Rows<Member> = {
  "--name": async (one) => assert.match(await membersAt(one), /"name":"[^"]*7"/),
  "--data-dir": async ({ dataDir }) => assert.notDeepEqual(readdirSync(dataDir), []),
  "--listen-client-urls": ({ etcdAddr }) => put(etcdAddr, "k"),
  "--advertise-client-urls": (one) =>
    eventually("it is listed", async () =>
      assert.match(await membersAt(one), /"clientURLs":\["http:..localhost:2379"/),
    ),
  "--listen-peer-urls": async (one) =>
    assert.match(
      await membersAt(one),
      new RegExp(`"peerURLs":..http://localhost:${one.node.port}"`),
    ),
  async "--snapshot-count"({ etcdAddr, healthAddr }) {
    for (let time = 0; time < 30; time++) await put(etcdAddr, "k");
    await eventually("the log is compacted", async () =>
      assert.match(await page(`${healthAddr}/metrics`), /^caucus_raft_compacted_index [1-9]/m),
    );
  },
  // No policy compacts within five minutes, so the tests of N90 show its effect, in virtual time.
  async "--auto-compaction-mode"({ command }) {
    await command("kv", "retention", "--revisions-max=543");
    assert.match(await command("kv", "retention"), /543/);
  },
  async "--quota-backend-bytes"(one) {
    const { dbSize, dbSizeQuota } = await statusAt(one);
    assert.ok(Number(dbSizeQuota) > Number(dbSize));
    await one.command("auth", "quota", "set", "q/", "--keys-max=1");
    await put(one.etcdAddr, "q/1");
    await assert.rejects(put(one.etcdAddr, "q/2"), /quota|space/);
  },
  async "--max-request-bytes"({ etcdAddr }) {
    const write = async (...sizes: number[]) => {
      const success = sizes.map((size, at) => ({
        request_put: { key: base64(`${at}`), value: base64("x".repeat(size)) },
      }));
      return (await call(etcdAddr, "kv/txn", { success })).message ?? "written";
    };
    assert.equal(await write(1.5 * 2 ** 20, 2 ** 20), "written");
    assert.match(await write(1.5 * 2 ** 20 + 1), /too large|at most/);
    assert.match(await write(1, 1, 1), /too many operations/);
  },
  async "--host-whitelist"({ etcdAddr, listen }) {
    const status = (place: string, host: string, method = "GET") =>
      new Promise((resolve, reject) =>
        get(`http://${place}`, { method, headers: { host }, agent: false }, (answer) =>
          resolve(answer.resume().statusCode),
        ).on("error", reject),
      );
    for (const place of [`${listen}/api/cluster`, `${etcdAddr}/metrics`])
      assert.deepEqual(
        [await status(place, "kv.example"), await status(place, "other.example")],
        [200, 421],
      );
    assert.equal(await status(`${etcdAddr}/v3/maintenance/status`, "other.example", "POST"), 200);
  },
  async "--warning-apply-duration"({ etcdAddr, log, node }) {
    await eventually("a slow request is logged", async () => {
      await node.client.write("large", "x".repeat(2 ** 19));
      assert.match(log(), /\/api\/.*slow request/);
    });
    const success = [{ request_put: { key: base64("large"), value: base64("x".repeat(2 ** 19)) } }];
    await eventually("a slow transaction is logged", async () => {
      await must(etcdAddr, "kv/txn", { success });
      assert.match(log(), /KV\/Txn.*slow request/);
    });
  },
  "--log-level": async ({ log }) =>
    assert.deepEqual([/"level":40/.test(log()), /"level":30/.test(log())], [true, false]),
  async "--wal-dir"() {
    for (const flag of TABLE.at(-1)?.match(/--[\w-]+/g) ?? assert.fail())
      assert.match((await runCommand(["node", `${flag}=1`, "--help"])).err, /unknown option/);
  },
};

/** The leader comes first. Each row leaves the cluster as the next one needs it. */
const OF_THREE: Rows<readonly [Member, Member, Member]> = {
  async "--initial-cluster"([first, , last]) {
    await put(first.etcdAddr, "k");
    assert.equal((await must(last.etcdAddr, "kv/range", ALL)).kvs?.length, 1);
  },
  async "--heartbeat-interval"([first, , last]) {
    const [{ raftTerm }, startMs] = [await statusAt(last), performance.now()];
    await put(first.etcdAddr, "k");
    process.kill(first.node.pid ?? assert.fail(), "SIGSTOP");
    await eventually("an election", async () => (await statusAt(last)).raftTerm !== raftTerm);
    assert.ok(performance.now() - startMs > 0.75 * ELECTION_TIMEOUT_MS);
    await first.node.kill();
    await assert.rejects(startNode({ heartbeatMs: 201 }), /a third/);
  },
  // Raft's scenarios show pre-votes, and the tests of N91 the comparison of hashes.
  async "--pre-vote"([, second, last]) {
    await eventually("a leader", () => put(last.etcdAddr, "k"));
    const { member_id: ID } = (await statusAt(second)).header;
    const { message } = await call(last.etcdAddr, "cluster/member/remove", { ID });
    assert.match(`${message}`, /not enough started members/);
    assert.match(await page(`${last.etcdAddr}/metrics`), /grpc_server_handling_seconds histogram/);
  },
  async "--listen-metrics-urls"([, second, { etcdAddr, healthAddr, listen }]) {
    await eventually("it is healthy", async () =>
      assert.match(await page(`${healthAddr}/health`), /^200 {"health":"true".*"is_leader"/),
    );
    await second.node.kill();
    for (const port of [etcdAddr, healthAddr]) {
      assert.match(await page(`${port}/health`), /^503 {"health":"false"/, "E60");
      assert.match(await page(`${port}/health?serializable=true`), /^200 {"health":"true"/);
      assert.match(await page(`${port}/readyz/linearizable_read`), /^503 .-.linearizable_read/);
      assert.equal(await page(`${port}/readyz?exclude=linearizable_read`), "200 ok\n");
      assert.match(await page(`${port}/livez`), /^200/);
      assert.match(await page(`${port}/metrics`), /^etcd_server_has_leader/m);
    }
    assert.match(await page(`${healthAddr}/readyz`), /{"ready":/);
    assert.match(await page(`${listen}/health`), /^200 {"status":"ok"/);
  },
  async "--force-new-cluster"([, , { dataDir, node }]) {
    await node.kill();
    const { code, err } = await runCommand(["recover", `--data-dir=${dataDir}`, "--unsafe"], {
      stdin: Buffer.from("acknowledged writes may be lost\n"),
    });
    assert.equal(code, 0, err);
    await using alone = await startNode({ id: node.id, dataDir, diskReserveBytes: 2 ** 24 });
    await alone.ready();
    assert.equal((await alone.client.get("k"))?.value, "");
  },
};

interface Secured {
  /** Has the operator's certificate, and demands one of its clients. */
  readonly strict: Member;
  /** Has only the secret's certificate, and lets anybody read. */
  readonly open: Member;
  readonly ownCa: string;
  readonly secretFile: string;
  clientCalled(name: string): Promise<HttpsOptions>;
  ask(member: Member, path: string, options?: HttpsOptions): Promise<string>;
}

const SECURED: Rows<Secured> = {
  "--initial-cluster-token": async ({ open }) =>
    assert.equal((await open.node.client.members()).length, 2),
  async "--peer-cert-file"({ open, secretFile }) {
    await open.node.client.write("k", "v");
    const lines: string[] = [];
    await using _uncertified = await startNode({
      id: 3,
      storage: "memory",
      join: [open.listen],
      secretFile,
      onLog: (line) => lines.push(line),
    });
    await eventually("a node with the secret alone can't join", () =>
      assert.match(lines.join(), /is refused: the certificate of ..db.example/),
    );
  },
  "--auto-tls": async ({ ask, open, ownCa }) =>
    assert.match(
      await ask(open, "auth/user/list", { ca: ownCa, json: {} }),
      /^40[013] .*(permission|user name)/,
    ),
  "--cert-file": ({ ask, ownCa, strict }) =>
    assert.rejects(ask(strict, "kv/range", { ca: ownCa }), /certificate/),
  async "--client-cert-auth"({ ask, clientCalled, strict }) {
    const app = await clientCalled("app.example");
    await eventually("a certificate may write", async () =>
      assert.match(await ask(strict, "kv/put", app), /^200/),
    );
    assert.doesNotMatch(await ask(strict, "kv/range").catch(String), /^200/);
  },
  // e2e/programs/etcd/moving-guards.test.ts revokes a certificate, which takes openssl.
  "--client-crl-file": async ({ ask, clientCalled, strict }) =>
    assert.doesNotMatch(
      await ask(strict, "kv/range", await clientCalled("other.example")).catch(String),
      /^200/,
    ),
  async "TLS without authentication"({ ask, open }) {
    assert.match(await ask(open, "kv/range"), /^200/);
    assert.match(await ask(open, "kv/put"), /^40/);
  },
  async "--auth-token-ttl"({ ask, clientCalled, open, strict }) {
    const json = { name: "app", password: "a long password" };
    assert.match(
      await ask(strict, "auth/user/add", { ...(await clientCalled("app.example")), json }),
      /^200/,
    );
    const status = (authorization: string) =>
      ask(open, "maintenance/status", { json: {}, headers: { authorization } });
    const token = await eventually("a token counts", async () => {
      const { token } = JSON.parse((await ask(open, "auth/authenticate", { json })).slice(4));
      assert.match(await status(token), /^200/);
      return String(token);
    });
    await eventually("it expires", async () =>
      assert.match(await status(token), /invalid auth token/),
    );
  },
};

async function run<Setting>(t: TestContext, rows: Rows<Setting>, setting: Setting): Promise<void> {
  for (const [flag, check] of Object.entries(rows))
    await t.test(flag, async () => void (await check(setting)));
}

test("each row has its test, and names only options that exist", async () => {
  const rows = TABLE.map((row) => row.split(" | "));
  assert.deepEqual(
    new Set(rows.map(([theirs = ""]) => /--[\w-]+|\w.*/.exec(theirs)?.[0])),
    new Set(Object.keys({ ...ALONE, ...OF_THREE, ...SECURED })),
  );
  const { out } = await runCommand(["node", "--help"]);
  for (const flag of rows.flatMap(([, ours]) => ours?.match(/--[\w-]+/g) ?? []))
    assert.ok(new RegExp(`^  ${flag}[\\s,]`, "m").test(out), flag);
});

test("etcd's flags for one member", async (t) => {
  await using member = await startMember(t, {
    id: 7,
    publicAddr: "localhost",
    etcdPublicAddr: "localhost:2379",
    compactionEntries: 10,
    compactionKeepEntries: 2,
    etcdRequestBytesMax: 2 ** 22,
    etcdTxnOperationsMax: 2,
    httpHosts: ["kv.example"],
    logLevel: "warn",
    slowRequestMs: 1,
  });
  await member.node.ready();
  await run(t, ALONE, member);
});

test("etcd's flags for a cluster", async (t) => {
  const all = [await freeAddress(), await freeAddress(), await freeAddress()];
  const start = (id: number) =>
    startMember(t, { id, listen: all[id - 1], join: all, electionTimeoutMs: ELECTION_TIMEOUT_MS });
  await using one = await start(1);
  await using two = await start(2);
  await using three = await start(3);
  const members: [Member, Member, Member] = [one, two, three];
  for (const { node } of members) await node.ready();
  const leader = (await one.node.client.members()).find(({ isLeader }) => isLeader)?.id;
  members.push(...members.splice(0, Number(leader) - 1));
  await run(t, OF_THREE, members);
});

test("etcd's flags for security, on members that find each other by a seed", async (t) => {
  const folder = scratchFolder(t);
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const [secret, company] = [createSecret(), createSecret()];
  const [ownCa, companyCa] = [await authorityBundle([secret]), await authorityBundle([company])];
  const { cert, key } = await certificateFor(company, "", { names: ["db.example", "127.0.0.1"] });
  const common = {
    secretFile: file("secret", secret.reveal()),
    bootstrapExpect: 2,
    peerCertFile: file("cert", cert),
    peerKeyFile: file("key", key),
    peerCaFile: file("ca", companyCa),
    peerAllowedNames: ["db.example"],
  };
  await using open = await startMember(t, {
    ...common,
    id: 1,
    etcdAnonymousRole: "reader",
    etcdAuthTokenTtlMs: 2_000,
  });
  await using strict = await startMember(t, {
    ...common,
    id: 2,
    seed: [open.listen],
    tlsCertFile: common.peerCertFile,
    tlsKeyFile: common.peerKeyFile,
    clientCertAuth: true,
    clientCaFile: common.peerCaFile,
    clientAllowedNames: ["app.example"],
    etcdCertificateRole: "admin",
  });
  await open.node.ready();
  await run(t, SECURED, {
    open,
    strict,
    ownCa,
    secretFile: common.secretFile,
    clientCalled: (name) => certificateFor(company, name),
    async ask({ etcdAddr }, path, options) {
      const request = { ca: `${ownCa}\n${companyCa}`, json: KEY, ...options };
      const { status, text } = await requestHttps(`https://${etcdAddr}/v3/${path}`, request);
      return `${status} ${text}`;
    },
  });
});
