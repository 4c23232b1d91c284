import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { TLSSocket } from "node:tls";
import { eventually } from "@caucus/base/testing";
import { createSecret, createSignInToken, NodeSecurity, rootCredentials } from "@caucus/security";
import { ask, must, TRANSPORTS } from "./client.ts";
import { startEtcdctl, WITHOUT_ETCDCTL } from "./etcdctl.ts";
import { type Member, startMember } from "./member.ts";

const WRONG = "(3) etcdserver: authentication failed, invalid user ID or password";
const SIGN_IN_AGAIN = "(16) etcdserver: invalid auth token";

const ring = [createSecret()] as const;
let [member, ca] = [undefined as unknown as Member, ""];
let security: NodeSecurity;

async function setUser(name: string, text: string, isDisabled = false) {
  const password = await member.server.passwords?.hash(Object.create(TLSSocket.prototype), text);
  const record = {
    kind: "user",
    name: `user:${name}`,
    roles: ["writer"],
    isDisabled,
    password,
  } as const;
  await member.node.access.writeAsMember({ kind: "put-auth-record", record });
  return password?.id ?? "";
}
const signIn = (name: string, password: string) =>
  ask(member.connect("grpc", { tls: { ca } }), "Authenticate", { name, password });
const withToken = (token: unknown) =>
  member.connect("grpc", { tls: { ca }, metadata: { token: `${token}` } });
const endOfRead = async (token: unknown) =>
  (await ask(withToken(token), "Range", { key: "k" })).end;

before(async () => {
  security = await NodeSecurity.create({ ring });
  member = await startMember({ node: { security } });
  ({ ca } = await rootCredentials(ring));
});
after(() => member[Symbol.asyncDispose]());

for (const by of TRANSPORTS) {
  test(`H103: a sign-in writes nothing, and its token ends with the password, by ${by}`, async () => {
    await setUser(by, "pä:ss");
    const entries = member.node.service.status().lastLogIndex;
    const stranger = member.connect(by, { tls: { ca } });
    const { token } = await must(stranger, "Authenticate", { name: by, password: "pä:ss" });
    assert.ok(entries > 0);
    assert.equal(member.node.service.status().lastLogIndex, entries);
    const client = member.connect(by, { tls: { ca }, metadata: { token: `${token}` } });
    const watch = client.open("Watch");
    watch.send({ create_request: { key: "k" } });
    await watch.next();

    await setUser(by, "pä:ss");
    let last = await watch.next();
    while (last.canceled) last = await watch.next();
    assert.match(`${last.end}`, /^\(14\) .*credential of this stream has ended/);
    // More than the bad tokens that an address may show.
    for (let count = 0; count < 25; count++)
      assert.equal((await ask(client, "Range", { key: "k" })).end, SIGN_IN_AGAIN);
  });
}

test("H103: etcdctl's watch resumes after its token has ended", {
  skip: WITHOUT_ETCDCTL,
}, async () => {
  await setUser("watcher", "pw");
  const command =
    "--insecure-transport=false --insecure-skip-tls-verify --user=watcher:pw watch --rev=1 resumed";
  await using watch = startEtcdctl(`https://127.0.0.1:${member.port}`, command);
  const root = member.connect("grpc", { tls: await rootCredentials(ring) });
  await must(root, "Put", { key: "resumed", value: "before" });
  await watch.saw(/before/);
  await setUser("watcher", "pw");
  await must(root, "Put", { key: "resumed", value: "after" });
  await watch.saw(/^PUT resumed before PUT resumed after$/);
});

test("H103: a client that repeats an outdated password keeps no neighbour from signing in", async () => {
  await setUser("shared", "new");
  for (let count = 0; count < 15; count++) assert.ok((await signIn("shared", "old")).end);
  assert.ok((await signIn("shared", "new"))["token"]);
  await setUser("shared", "old");
  assert.ok((await signIn("shared", "old"))["token"]);
});

test("H103: the expiry of a token refuses new calls except renewals, and ends no open stream", async () => {
  const passwordId = await setUser("brief", "x");
  const token = createSignInToken(ring[0], {
    name: "brief",
    passwordId,
    expiresAtMs: Date.now() + 1_500,
  });
  const client = withToken(token);
  const [watch, renewals] = [client.open("Watch"), client.open("LeaseKeepAlive")];
  await must(client, "LeaseGrant", { ID: 7, TTL: 60 });
  await eventually(
    "it expires",
    async () => (await ask(client, "Range", { key: "k" })).end === SIGN_IN_AGAIN,
  );
  watch.send({ create_request: { key: "later" } });
  await watch.next();
  await must(withToken((await signIn("brief", "x"))["token"]), "Put", { key: "later" });
  assert.equal((await watch.next()).events?.length, 1);
  renewals.send({ ID: 7 });
  assert.equal((await renewals.next())["TTL"], 60);
  assert.equal((await ask(client, "LeaseKeepAlive", { ID: 7 })).TTL, 60);
  await setUser("brief", "y");
  assert.equal((await ask(client, "LeaseKeepAlive", { ID: 7 })).end, SIGN_IN_AGAIN);
});

test("H103: only a secret of the ring signs tokens", async () => {
  const signedIn = {
    name: "ring",
    passwordId: await setUser("ring", "x"),
    expiresAtMs: Date.now() + 600_000,
  };
  const other = createSecret();
  const [own, foreign] = [ring[0], other].map((secret) => createSignInToken(secret, signedIn));
  assert.deepEqual([await endOfRead(own), await endOfRead(foreign)], [undefined, SIGN_IN_AGAIN]);
  assert.equal(await endOfRead(`${own}AAAA`), SIGN_IN_AGAIN);
  await security.update({ ring: [ring[0], other] });
  const client = withToken(foreign);
  await must(client, "Range", { key: "k" });
  await security.update({ ring });
  assert.equal((await ask(client, "Range", { key: "k" })).end, SIGN_IN_AGAIN);
});

test("H103: beyond the limit of failures no password is checked, while tokens and other names work", async () => {
  await Promise.all([
    setUser("prey", "right"),
    setUser("other", "right"),
    setUser("off", "right", true),
  ]);
  for (const name of ["off", "nobody", ""]) assert.equal((await signIn(name, "right")).end, WRONG);
  const { token } = await signIn("prey", "right");
  const stranger = member.connect("grpc", { tls: { ca } });
  const guesses = await Promise.all(
    Array.from({ length: 100 }, (_, at) =>
      ask(stranger, "Authenticate", { name: "prey", password: `guess ${at}` }),
    ),
  );
  const checked = guesses.filter(({ end }) => end === WRONG).length;
  assert.ok(checked >= 10 && checked < 15, `${checked} guesses were checked`);
  await eventually("the right one is refused too", async () => {
    await signIn("prey", `guess ${performance.now()}`);
    assert.match(`${(await signIn("prey", "right")).end}`, /^\(8\) .*too many sign-ins/);
  });
  assert.deepEqual(
    [await endOfRead(token), (await signIn("other", "right")).end],
    [undefined, undefined],
  );
});
