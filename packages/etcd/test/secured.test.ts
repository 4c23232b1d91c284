import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import type { AuthRecord, Command } from "@caucus/kv";
import {
  AuditLog,
  authorityBundle,
  createSecret,
  createToken,
  NodeSecurity,
  rootCredentials,
} from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";
import { ask, type EtcdClient, METHODS, must, TRANSPORTS, type Transport } from "./client.ts";
import { type Member, startMember } from "./member.ts";
import { Player } from "./rows.ts";
import { under } from "./writes.ts";

const DENIED = "(7) etcdserver: permission denied";
const WATCH_DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
const PUBLIC = ["Authenticate", "AuthStatus", "HealthCheck", "HealthWatch"];
const NO_LIMITS = {
  requestsPerSecond: 0,
  writeBytesPerSecond: 0,
  streams: 0,
  leases: 0,
  sessions: 0,
};

/** For a user with all verbs under `p/`, who may also read the key `k`. */
const FORBIDDEN = [
  ...[
    "put q",
    "range p..q",
    "range k..%00",
    "del k",
    "range q count_only",
    "range q..r serializable",
  ],
  ...["txn do(put p/a) else(put q)", "txn if(p/a version=9) do(range q)", "txn if(q) do(put p/a)"],
  ...["txn do(txn do(put z))", "txn do(txn else(range z))", "put q ignore_value"],
  ...[
    "compact revision=1",
    "leases",
    "Lock name=q",
    "Unlock key=q/1",
    "Leader name=q",
    "Observe name=q",
  ],
  ...[
    "Snapshot",
    "Hash",
    "HashKV",
    "Defragment",
    "MoveLeader",
    "MemberRemove ID=1",
    "MemberPromote ID=1",
  ],
  ...["revoke ID=7", "renew ID=7", "ttl ID=7 keys", "put p/a lease=7"],
];

const ring = [createSecret()] as const;
const clientIssuer = createSecret();
let [member, folder, ca] = [undefined as unknown as Member, "", ""];
let log: AuditLog;

const asRoot = (command: Command): Promise<unknown> =>
  member.node.service.write(command, { principal: { kind: "root" } } as object);
const put = (record: AuthRecord): Promise<unknown> => asRoot({ kind: "put-auth-record", record });
const role = (name: string, prefixes: readonly string[]): Promise<unknown> => {
  const verbs = ["read", "write", "delete", "lock"] as const;
  const grants = prefixes.map((p) => ({
    from: Buffer.from(`${p}/`),
    to: Buffer.from(`${p}0`),
    verbs,
  }));
  const onK = { from: Buffer.from("k"), to: Buffer.from("k\0"), verbs: ["read"] as const };
  return put({ kind: "role", name, grants: [onK, ...grants], rights: [], limits: NO_LIMITS });
};
const user = async (label: string, prefixes = ["p"]): Promise<{ id: string; text: string }> => {
  const token = createToken();
  await role(label, prefixes);
  const times = { createdAtMs: Date.now(), expiresAtMs: 0, usedAtMs: 0 };
  await put({
    kind: "token",
    name: token.id,
    label,
    hash: token.hash,
    roles: [label],
    isInvitation: false,
    ...times,
  });
  return token;
};
const withToken = (by: Transport, token: string): EtcdClient =>
  member.connect(by, { tls: { ca }, metadata: { token } });

before(async () => {
  folder = mkdtempSync(join(tmpdir(), "caucus-test-"));
  log = await AuditLog.open({ file: join(folder, "audit"), level: "writes" });
  const security = await NodeSecurity.create({
    ring,
    clientCa: await authorityBundle([clientIssuer]),
  });
  member = await startMember({
    node: { security },
    server: () => ({ audit: { log, isRequired: true } }),
  });
  const root = await rootCredentials(ring);
  ca = root.ca;
  await must(member.connect("grpc", { tls: root }), "LeaseGrant", { ID: 7, TTL: 600 });
});
after(async () => {
  await member[Symbol.asyncDispose]();
  await log.close();
  rmSync(folder, { recursive: true });
});

for (const by of TRANSPORTS) {
  test(`E5: a member with a secret serves nobody without TLS and a credential, by ${by}`, async () => {
    const nobody = member.connect(by, { tls: { ca } });
    const spared = by === "grpc" ? PUBLIC : [...PUBLIC, "RangeStream"];
    for (const method of Object.keys(METHODS).filter((name) => !spared.includes(name)))
      assert.equal((await ask(nobody, method)).end, "(3) etcdserver: user name is empty", method);
    assert.equal((await must(nobody, "AuthStatus"))["enabled"], true);
    assert.equal(
      (await ask(withToken(by, "garbage"), "Status")).end,
      "(16) etcdserver: invalid auth token",
    );
    const wrong = await ask(nobody, "Authenticate", { name: "a", password: createToken().text });
    assert.equal(wrong.end, "(3) etcdserver: authentication failed, invalid user ID or password");
    if (by === "grpc")
      assert.match(`${(await ask(member.connect(by), "Status")).end}`, /^\(9\) .*requires TLS/);
    else
      assert.match(
        await (await fetch(`http://127.0.0.1:${member.port}/version`)).text(),
        /requires TLS/,
      );
  });

  test(`E5: a member with a secret gives the user of a token or a certificate its rights and no more, by ${by}`, async () => {
    const { text: password } = await user(`ann-${by}`);
    const { token } = await must(member.connect(by, { tls: { ca } }), "Authenticate", {
      name: "x",
      password,
    });
    await put({ kind: "user", name: "cert:kube", roles: [`ann-${by}`], isDisabled: false });
    const certified = member.connect(by, {
      tls: { ca, ...(await certificateFor(clientIssuer, "kube")) },
    });
    for (const client of [withToken(by, `${token}`), certified]) {
      const player = new Player(client);
      for (const call of [
        "put p/a",
        "range k",
        "range p/..p0",
        "Status",
        "MemberList",
        "Alarm",
        "grant TTL=60",
      ])
        assert.match(await player.play(call), /^#/, call);
      for (const call of FORBIDDEN) assert.equal(await player.play(call), DENIED, call);
      const refusal = `cancel_reason=${WATCH_DENIED} canceled created`;
      const told = await player.play("watch q; watch k..%00; watch k; listen");
      assert.equal(told.replace(/^#\d+ /, ""), `-1[${refusal} ${refusal}] 0[created]`);
      player.close();
    }
    await member.isIdle();
  });

  test(`E5: a member with a secret cancels a watch whose right ends, and ends the streams of a revoked token, by ${by}`, async () => {
    const { id, text } = await user(`bob-${by}`, ["p", "r"]);
    const client = withToken(by, `Bearer ${text}`);
    const [watch, observer] = [client.open("Watch"), client.open("Observe")];
    for (const key of ["r/a", "p/a"]) watch.send({ create_request: { key } });
    observer.send({ name: "r/vote" });
    await must(client, "Campaign", { name: "r/vote" });
    await Promise.all([watch.next(), observer.next()]);
    await watch.next();
    await role(`bob-${by}`, ["p"]);
    const canceled = await watch.next();
    assert.deepEqual([canceled.watch_id, canceled["cancel_reason"]], [undefined, WATCH_DENIED]);
    assert.equal((await observer.next()).end, DENIED);
    await must(client, "Put", { key: "p/a" });
    assert.equal((await watch.next()).watch_id, 1);
    await asRoot({ kind: "delete-auth-record", table: "token", name: id });
    let last = await watch.next();
    while (last.canceled) last = await watch.next();
    assert.equal(last.end, DENIED);
    assert.equal(
      (await ask(client, "Range", { key: "p/a" })).end,
      "(16) etcdserver: invalid auth token",
    );
    await asRoot({ kind: "delete-range", from: Buffer.from("r/"), to: Buffer.from("r0") });
  });
}

test("the right to lock is enough to unlock and to resign, but not for the claim of another", async () => {
  const grants = [
    { from: Buffer.from("L/"), to: Buffer.from("L0"), verbs: ["read", "lock"] as const },
  ];
  const [own, other] = (await Promise.all(
    ["holder", "rival"].map(async (name) => {
      const { text } = await user(name);
      await put({ kind: "role", name, grants, rights: [], limits: NO_LIMITS });
      return withToken("grpc", text);
    }),
  )) as [EtcdClient, EtcdClient];
  const { key } = await must(own, "Lock", { name: "L" });
  assert.equal((await ask(other, "Unlock", { key })).end, DENIED);
  await must(own, "Unlock", { key });
  await must(own, "Unlock", { key });
  const { leader } = await must(other, "Campaign", { name: "L" });
  await must(other, "Resign", { leader: { ...Object(leader), rev: 1 } });
  await must(own, "Leader", { name: "L" });
  await must(other, "Resign", { leader });
  assert.equal((await ask(own, "Leader", { name: "L" })).end, "(9) election: no leader");
});

test("E10: a stream beyond its user's rate is slowed down, and a new one gets the code that clients repeat", async () => {
  const { text } = await user("hasty");
  const grants = [{ from: Buffer.from("p/"), to: Buffer.from("p0"), verbs: ["read"] as const }];
  const limits = { ...NO_LIMITS, requestsPerSecond: 10 };
  await put({ kind: "role", name: "hasty", grants, rights: [], limits });
  const client = withToken("grpc", text);
  const watch = client.open("Watch");
  for (let count = 0; count < 14; count++) watch.send({ create_request: { key: "p/h" } });
  for (let count = 0; count < 14; count++) assert.equal((await watch.next()).created, true);
  const others = Array.from({ length: 30 }, () => client.open("Watch"));
  for (const other of others) other.send({ create_request: { key: "p/h" } });
  assert.match(`${(await Promise.any(others.map(ending))).end}`, /^\(14\) .*limit of 10/);
  for (const each of [watch, ...others]) each.cancel();
  await member.isIdle();
});

async function ending(stream: ReturnType<EtcdClient["open"]>) {
  for (;;) {
    const message = await stream.next();
    if (message.end !== undefined) return message;
  }
}

test("an open list of members shows strangers the client addresses, and nothing else is open", async () => {
  const security = await NodeSecurity.create({ ring });
  const gossip = { listenAddress: "127.0.0.1:0", etcdAddress: "127.0.0.1:2379" };
  const node = { security, gossip, gossipLookMs: 0 };
  await using open = await startMember({ node, etcd: { isMemberListOpen: true } });
  const list = async (options: object) =>
    Object((await ask(open.connect("grpc", options), "MemberList"))["members"])[0];
  const seen = await list({ tls: { ca } });
  assert.deepEqual([seen.clientURLs, seen.peerURLs], [["https://127.0.0.1:2379"], undefined]);
  assert.equal((await list({ tls: await rootCredentials(ring) })).peerURLs.length, 1);
  assert.equal(await list({ tls: { ca }, metadata: { token: "wrong" } }), undefined);
  assert.match(`${(await ask(open.connect("grpc", { tls: { ca } }), "Status")).end}`, /^\(3\)/);
});

test("E5: a member with a secret records writes, refusals and administration, without values and tokens", async () => {
  const { text } = await user("eve");
  const client = withToken("grpc", text);
  await must(client, "Put", { key: "p/audited", value: "confidential" });
  await ask(client, "Put", { key: "forbidden" });
  await must(member.connect("gateway", { tls: await rootCredentials(ring) }), "Defragment");
  const file = await eventually("the lines are written", async () => {
    await log.flush();
    return readFileSync(join(folder, "audit"), "utf8");
  });
  const lines = file.trim().split("\n").slice(-4);
  const expected = [
    /etcd KV\/Put.*allowed.*p\/audited/,
    /etcd KV\/Put.*denied.*forbidden/,
    /etcd Maintenance\/Defragment.*attempted/,
    /etcd Maintenance\/Defragment.*allowed/,
  ];
  for (const [place, pattern] of expected.entries()) assert.match(lines[place] ?? "", pattern);
  assert.match(lines[0] ?? "", /eve/);
  assert.ok(!file.includes(text) && !file.includes("confidential"));
});

for (const by of TRANSPORTS) {
  test(`N105: streams move before their certificate expires, and a wait for a lock can be repeated, by ${by}`, async (t) => {
    await put({ kind: "user", name: "cert:renewed", roles: ["admin"], isDisabled: false });
    const expiring = await certificateFor(clientIssuer, "renewed", { lifetimeMs: 3_600_000 });
    const expiresAtMs = Date.parse(new X509Certificate(expiring.cert).validTo);
    let leftMs = 2_100;
    t.mock.method(member.node.access, "dateMs", () => expiresAtMs - leftMs);
    const lasting = await certificateFor(clientIssuer, "renewed");
    const renewed = member.connect(by, { tls: { ca, ...lasting } });
    const old = member.connect(by, { tls: { ca, ...expiring } });
    const claim = async () => ({
      name: by,
      lease: (await must(renewed, "LeaseGrant", { TTL: 60 })).ID ?? 0,
    });
    const { key } = await must(renewed, "Lock", await claim());
    const wanted = await claim();
    const [watch, keepAlive] = [old.open("Watch"), old.open("LeaseKeepAlive")];
    watch.send({ create_request: { key: "quiet" } });
    keepAlive.send({ ID: wanted.lease });
    const waiting = ask(old, "Lock", wanted);
    for (const stream of [watch, keepAlive]) assert.equal((await stream.next()).end, undefined);
    await eventually(
      "it waits",
      async () => (await must(renewed, "Range", under(`${by}/`))).count === 2,
    );
    leftMs = 1_500;
    for (const stream of [watch, keepAlive]) {
      assert.match(
        `${(await stream.next()).end}`,
        /^\(14\) caucus: the certificate of this connection expires/,
      );
    }
    if (by === "gateway") assert.match(`${(await waiting).end}`, /^\(14\)/);
    const repeated = by === "grpc" ? waiting : ask(renewed, "Lock", wanted);
    await must(renewed, "Unlock", { key });
    assert.equal((await repeated).end, undefined);
    leftMs = -1;
    await eventually("the old one is refused", async () =>
      /^\(16\)/.test(`${(await ask(old, "Range", { key: "a" })).end}`),
    );
  });
}
