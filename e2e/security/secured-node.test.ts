/** Commands, the client, JWTs and the audit log against one node. The last test searches what all have left. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync, renameSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { eventually, needs } from "@caucus/base/testing";
import { CAUCUS_BIN, commandLine, waitersAre } from "@caucus/cli/testing";
import { authorityPin, createSecret, parseInvitation } from "@caucus/security";
import { certificateFor, JwtIssuer, requestHttps } from "@caucus/security/testing";
import { startSecuredNode } from "./secured-node.ts";

const secured = await startSecuredNode();
after(() => secured[Symbol.asyncDispose]());
const { asRoot, audited, ca, client, cluster, endpoint, file, issuer, node, root, run, secret } =
  secured;

await asRoot("auth role set app read,write,lock=a/* read=config metrics --leases 5");
const token = await asRoot("auth token create app --roles app --ttl 1h");
const AS_APP = `--token-file ${file("token", `${token}\n`)}`;
const PIN = authorityPin(secret.authorityPublicKey);

async function gives(line: string, code: number, printed: RegExp, environment = {}): Promise<void> {
  const ran = await run(line, environment);
  assert.match(ran.out + ran.err, printed, line);
  assert.equal(ran.code, code, line);
}

function lineWith(fields: object): Promise<Record<string, unknown>> {
  const fits = (line: object): boolean => isDeepStrictEqual({ ...line, ...fields }, line);
  return eventually(JSON.stringify(fields), () => audited().find(fits) ?? false, 10_000);
}

const textAt = async (path: string): Promise<string> =>
  (await requestHttps(`${endpoint}${path}`, { ...node.tls })).text;

test("a token does what its role allows, and commands say why not", async () => {
  await gives(`kv put a/1 private-value ${AS_APP}`, 0, /./);
  await gives("kv get a/1", 0, /^private-value/, { CAUCUS_TOKEN: token });
  await gives(`kv put b/1 private-value ${AS_APP}`, 14, /write.*"b\/1".*nothing was changed/);
  await gives(`kv watch b/ ${AS_APP}`, 14, /read.*"b\/"/);
  await gives("status", 14, /--token-file/);
  await gives(`auth whoami ${AS_APP}`, 0, /^user +token:app\nroles +app\n/);
  await gives(`auth can metrics ${AS_APP}`, 0, /^yes/);
  await gives(`auth can read config ${AS_APP}`, 0, /^yes/);
  await gives(`auth can read config --prefix ${AS_APP}`, 14, /^no: /);
  assert.match(
    await asRoot("auth role list"),
    /^app +no +read,write,lock=a\/\* read=config metrics --leases 5$/m,
  );
  assert.match(await asRoot("status"), /https:.* leader /);
});

test("a put of Consul that changes nothing is audited as a write", async () => {
  await root.write("a/same", "");
  const headers = { "x-consul-token": token };
  await requestHttps(`${endpoint}/v1/kv/a/same`, { ca, headers, method: "PUT" });
  await lineWith({ action: "PUT /v1/kv/*", resources: [{ verb: "write", key: "a/same" }] });
});

test("quotas are set and removed, and a revoked token's lock is lost", async () => {
  assert.match(await asRoot("auth quota set a/q --keys-max 1"), /0 of 1/);
  await root.write("a/q1", "");
  await gives(`kv put a/q2 x ${AS_APP}`, 7, /quota/);
  await asRoot("auth quota delete a/q");
  assert.doesNotMatch(await asRoot("auth quota list"), /a\/q/);
  const brief = await asRoot("auth token create brief --roles app --ttl never");
  const [, id] = /^(\w+) +brief +app +\S+ +never/m.exec(await asRoot("auth token list")) ?? [];
  const held = client(brief).lock(
    "a/lock",
    async ({ signal }) => {
      await asRoot(`auth token revoke ${id}`);
      await eventually("the signal", () => signal.aborted);
    },
    { ttlMs: 600_000 },
  );
  await assert.rejects(held, { code: "lock_lost" });
  await lineWith({ action: "POST /api/auth/tokens", outcome: "allowed", id });
  await lineWith({ outcome: "attempted", principal: { user: "root" }, input: { id } });
  await lineWith({ outcome: "denied", claimed_token_id: id });
});

for (const code of ["unauthenticated", "permission_denied"]) {
  test(`a watch, a mirror, an observer, a waiter and a holder all end with ${code}`, async () => {
    await root.auth.setRole(code, { grants: [{ allow: ["read", "lock"], prefix: code }] });
    const created = await root.auth.createToken({ name: code, roles: [code] });
    const own = client(created.token);
    const drain = async (items: AsyncIterable<unknown>): Promise<void> => {
      for await (const _ of items);
    };
    const mirror = await own.mirror(code);
    const lock = (): Promise<unknown> =>
      own.lock(code, ({ signal }) => once(signal, "abort"), { ttlMs: 600_000 });
    const lasting = [drain(own.watch(code)), drain(own.observe(code)), lock(), lock()];
    const codes = Promise.all(lasting.map((each) => each.catch((error) => error.code)));
    await waitersAre(root, code, 1);
    await (code === "unauthenticated"
      ? root.auth.revokeToken(created.id)
      : root.auth.deleteRole(code));
    assert.deepEqual((await codes).sort(), ["lock_lost", code, code, code]);
    await eventually("the end of the mirror", () => mirror.signal.reason?.code === code);
  });
}

test("a client certificate has the roles of its user", async () => {
  const { cert, key } = await certificateFor(secured.clientAuthority, "billing");
  const put = `kv put a/2 x --cert-file ${file("cert", cert)} --key-file ${file("key", key)}`;
  await asRoot("auth user set cert:billing --roles app");
  assert.match(await asRoot("auth user list"), /^cert:billing +app +no$/m);
  await gives(put, 0, /./);
  await asRoot("auth user delete cert:billing");
  await gives(put, 14, /cert:billing/);
});

test("a profile is private, holds no token, yields to flags, and reaches a command under a lock", async () => {
  await root.write("a/empty", "");
  await gives(`profile set work --ca-pin ${PIN} ${AS_APP}`, 0, /saved/);
  const path = file(".config/caucus/profiles/work.json");
  assert.equal(statSync(path).mode & 0o777, 0o600);
  assert.ok(!readFileSync(path, "utf8").includes(token));
  const other = { CAUCUS_ENDPOINT: "127.0.0.1:1", CAUCUS_CA_FILE: "none", CAUCUS_TOKEN: "bad" };
  await gives(`auth whoami --profile work --secret-file ${cluster.secretFile}`, 0, /root/, other);
  await gives(
    `lock a/cli --profile work -- ${process.execPath} ${CAUCUS_BIN} kv get a/empty`,
    0,
    /^$/,
    other,
  );
  await gives("profile list", 0, /^work +https:/m);
  await gives("profile delete work", 0, /^$/);
  await gives("status --profile work", 2, /no profile work/);
});

test("mistakes are explained", async () => {
  const stranger = createSecret();
  const environment = { CAUCUS_SECRET_FILE: cluster.secretFile, CAUCUS_CA_FILE: "" };
  for (const [line, code, printed] of [
    [
      `kv put k v --ca-pin ${authorityPin(stranger.authorityPublicKey)}`,
      6,
      /no CA with the given pin/,
    ],
    [
      `kv put k v --secret-file ${file("other", stranger.reveal())}`,
      6,
      /not from a CA that this client trusts/,
    ],
    [`kv put k v --secret-file ${file("token")}`, 2, /secret/],
    [`kv put k v --token-file ${cluster.secretFile}`, 2, /a secret, not a token/],
    [`kv get k --endpoint http://${node.apiAddress}`, 2, /https/],
    [`status --ca-file ${file("client-ca")}`, 6, /--ca-pin or --secret-file/],
    ["kv get k --ca-pin 12", 2, /64 hexadecimal digits/],
    ["kv get k --token t", 2, /use --token-file or CAUCUS_TOKEN/],
    ["kv get k --token-file /dev/zero", 2, /--token-file can't be read/],
    ["kv get k --profile ../x", 2, /name of a profile/],
    ["auth token create x --roles app --ttl 5", 2, /--ttl must be/],
    ["auth role set x read=a*b", 2, /VERBS=PREFIX\*/],
    ["auth role set x fly=a", 2, /read, write, delete/],
    ["auth role delete admin", 2, /admin/],
    ["node --id 1 --jwt-issuer x", 2, /needs --jwt-keys-file/],
    ["node --id 1 --audit-required", 2, /needs --audit-file/],
    ["node --audit-file x", 2, /needs --id/],
    [`audit verify ${file("ca")}`, 1, /no audit lines/],
  ] as const) {
    await gives(line, code, printed, environment);
  }
});

test("forged JWTs get one and the same 401, and are counted by reason", async () => {
  const forged = {
    jwt_algorithm: issuer.sign({}, { alg: "none" }),
    jwt_audience: issuer.sign({ aud: "other" }),
    jwt_issuer: issuer.sign({ iss: "other" }),
    jwt_claims: issuer.sign({ exp: undefined }),
    jwt_header: issuer.sign({}, { typ: "logout+jwt" }),
    jwt_signature: new JwtIssuer().sign(),
  };
  const answers = new Set<string>();
  for (const [reason, jwt] of Object.entries(forged)) {
    const headers = { authorization: `Bearer ${jwt}` };
    const { status, text } = await requestHttps(`${endpoint}/api/read/k`, { ca, headers });
    assert.deepEqual([status, answers.add(text).size], [401, 1]);
    assert.ok((await textAt("/metrics?format=prometheus")).includes(`{reason="${reason}"} 1\n`));
  }
});

test("H143: a watch goes on with a fresh JWT, and ends when the key of that is removed", async () => {
  let made = 0;
  const fresh = (): string =>
    issuer.sign({ roles: ["app"], exp: Date.now() / 1_000 + (made++ === 0 ? 0.5 : 600) });
  const watch = client(fresh).watch("a/jwt");
  const changes = watch[Symbol.asyncIterator]();
  const first = changes.next();
  await watch.start;
  await eventually("a second JWT", () => made === 2);
  await root.write("a/jwt", "seen");
  assert.equal((await first).value?.value, "seen");
  file("jwks", JwtIssuer.keySet(new JwtIssuer()));
  await assert.rejects(changes.next(), { code: "unauthenticated" });
  file("jwks", JwtIssuer.keySet(issuer));
});

test("the audit log has the use of an invitation, and the attempt to use it again", async () => {
  const { code } = parseInvitation(await asRoot("invite"), "the output");
  const path = "/api/auth/invitations/redeem";
  for (const outcome of ["allowed", "denied"]) {
    await requestHttps(`${endpoint}${path}`, { ca, json: { code } });
    assert.ok((await lineWith({ action: `POST ${path}`, outcome }))["id"]);
  }
  assert.ok(!JSON.stringify(audited()).includes(code));
});

test("the audit log names who wrote, read and was refused which key", async () => {
  const app = client(token);
  const who = {
    principal: { user: "token:app", token_id: token.split("_")[1] },
    source: "127.0.0.1",
  };
  const { revision } = await app.write("a/4", "private-value");
  await app.list("a/4");
  await assert.rejects(app.delete("a/4"));
  await lineWith({
    ...who,
    outcome: "allowed",
    revision,
    resources: [{ verb: "write", key: "a/4" }],
  });
  await lineWith({ ...who, outcome: "allowed", resources: [{ verb: "read", prefix: "a/4" }] });
  await lineWith({ ...who, outcome: "denied", resources: [{ verb: "delete", key: "a/4" }] });
  await lineWith({ action: "secrets.use", mode: "required" });
});

test(
  "H141: while the audit log's disk is full, administration gets 503 and keys are served",
  needs("/dev/full"),
  async () => {
    // An empty queue, so that no new file appears between the next two steps.
    await lineWith({ revision: (await root.write("a/5", "")).revision });
    renameSync(file("audit"), file("aside"));
    symlinkSync("/dev/full", file("audit"));
    const put = { ...node.tls, method: "PUT", json: {} };
    const refused = await requestHttps(`${endpoint}/api/auth/roles/unseen`, put);
    assert.match(`${refused.status} ${refused.text}`, /^503 .*--audit-required/);
    const { revision } = await root.write("a/5", "");
    assert.match(await textAt("/readyz"), /audit log can't be written/);
    assert.match(
      await textAt("/metrics?format=prometheus"),
      /^caucus_audit_write_failures_total [1-9]/m,
    );
    renameSync(file("aside"), file("audit"));
    assert.doesNotMatch(await asRoot("auth role list"), /unseen/);
    await lineWith({ revision });
  },
);

test("H142: the head is stored at the stop, so lines that are cut off then are found", async () => {
  const verify = `audit verify ${file("audit")} --secret-file ${cluster.secretFile}`;
  await eventually("a head", () => gives(verify, 0, /^intact: .* vouches for node 1/));
  assert.equal((await node.kill("SIGTERM")).code, 0);
  const lines = readFileSync(file("audit"), "utf8").split(/(?<=\n)/);
  file("audit", lines.slice(0, -1).join(""));
  await gives(`${verify} --offline`, 0, /not compared/);
  await node.start();
  await gives(
    `${verify} --id 1`,
    1,
    new RegExp(`audit:${lines.length}: seq ${lines.length} is missing`),
  );
});

test("H140: no secret or credential is in any log, error, metric, process list, file or setting", async () => {
  const jwt = issuer.sign({ roles: ["app"] });
  const invitation = await asRoot("invite");
  const secrets = [secret.reveal(), secret.agent.reveal(), invitation, token, jwt];
  const environment = { CAUCUS_SECRET: secret.reveal(), CAUCUS_TOKEN: token, CAUCUS_LOG: "debug" };
  const answers: string[] = [];
  for (const text of secrets) {
    for (const [path, options] of [
      [
        "/api/write",
        {
          headers: { authorization: `Bearer ${text}` },
          json: { key: "a/6", value: "private-value" },
        },
      ],
      ["/api/cluster", { headers: { authorization: text } }],
      [`/api/cluster?token=${text}`, {}],
      [`/nowhere/${text}`, {}],
      [`/api/auth/tokens/${text}`, { ...node.tls, method: "DELETE" }],
      [`/api/cluster?access_token=${text}`, { ...node.tls }],
    ] as const) {
      answers.push(JSON.stringify(await requestHttps(`${endpoint}${path}`, { ca, ...options })));
    }
    const misplaced = file("misplaced", `secret = "${text}"`);
    for (const line of [
      text,
      `status --token=${text}`,
      `status --token-file ${text}`,
      `status --secret-file ${misplaced}`,
      `config show --conf ${misplaced}`,
    ]) {
      const { err, out } = await run(line, environment);
      answers.push(out + err);
    }
  }
  const tokens = await asRoot("auth token list --json");
  const data = readdirSync(node.dataDirectory, { recursive: true, encoding: "utf8" })
    .map((name) => join(node.dataDirectory, name))
    .map((path) => (statSync(path).isFile() ? readFileSync(path, "latin1") : ""));
  const audit = JSON.stringify(audited());
  // Each place has something harmless that proves that the search sees it.
  const places = {
    answers: [answers.join("\n"), "unauthenticated"],
    log: [node.output, "security is on"],
    audit: [audit, "jwt:alice"],
    metrics: [await textAt("/metrics?format=prometheus"), "caucus_jwt_keys 1"],
    gossip: [await textAt("/"), node.apiAddress],
    tokens: [tokens, "used_at_ms"],
    processes: [commandLine(node.pid), "--secret-file"],
    data: [data.join(), "alice"],
    settings: [(await run(`config show --id 1 ${node.flags.join(" ")}`, environment)).out, "jwks"],
  } as const;
  const hidden = [...secrets.map((text) => text.slice(-24)), "PRIVATE KEY"];
  for (const [place, [content, harmless]] of Object.entries(places)) {
    assert.ok(
      content.includes(harmless),
      `the search does not see ${place}: ${content.slice(0, 200)}`,
    );
    const leaks = content.split("\n").filter((line) => hidden.some((text) => line.includes(text)));
    assert.deepEqual(leaks, [], place);
  }
  assert.doesNotMatch(audit + node.output, /private-value/);
});
