/** Whoever etcd served is served by its copies, and whoever it refused is refused. `SEED` chooses the calls. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createConnection, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { test } from "node:test";
import { createSeededRng } from "@caucus/base";
import { eventually, portOf, scaled, startEtcd } from "@caucus/base/testing";
import { runCommand } from "@caucus/cli/testing";
import { Etcd3 } from "etcd3";
import { finish, hasSaid, startFollowing } from "../../etcd/following.ts";
import { freeAddress } from "../../etcd/moving.ts";
import { certificateFlags, makeCertificates, startAsPrinted } from "../../etcd/real-etcd.ts";
import { shell } from "../example.ts";
import { type Stage, withPrograms } from "../stage.ts";

const PASSWORDS = {
  app: "pässword",
  system: "a:b",
  "system:master": "x".repeat(72),
  "token:odd": "odd",
};
const CERTIFICATES = {
  root: ["/CN=root"],
  app: ["/CN=app", "subjectAltName=URI:spiffe://example.test/other"],
  comma: ["/CN=ignored/O=x/CN=Müller, J+K".replace("+", "\\+")],
  stranger: ["/CN=stranger"],
} as const;
const ROLES_OF_USERS = {
  app: ["team:rw", "reader"],
  system: ["wide"],
  "system:master": ["team:rw", "writes only"],
  "token:odd": ["reader"],
  "Müller, J+K": ["writes only", "wide"],
};
const KEYS = ["a/1", "a/2", "a0", "b/1", "b/2", "c", "w/3", "w/69", "w/70"];
const LEASES = ["1", "2", "3", "4"];
const STEPS = scaled(1_000, 250);
/** The guide has a way for each: behind a proxy, and at etcd's address if a node starts in a third of the TTL. */
const SHORT_TTL_SECONDS = 10;
const LONG_TTL_SECONDS = 45;

function connect(
  stage: Stage,
  address: string,
  certificate: string,
  username?: keyof typeof PASSWORDS,
): Etcd3 {
  const read = (name: string) => readFileSync(join(stage.folder, name));
  const client = new Etcd3({
    hosts: `https://${address.replace("127.0.0.1", "localhost")}`,
    credentials: {
      rootCertificate: read("ca.crt"),
      certChain: read(`${certificate}.crt`),
      privateKey: read(`${certificate}.key`),
    },
    ...(username && { auth: { username, password: PASSWORDS[username] } }),
  });
  stage.defer(() => client.close());
  return client;
}

async function provision(root: Etcd3): Promise<void> {
  const grant = (role: string, permission: "Read" | "Write" | "Readwrite", prefix: string) =>
    root.role(role).grant({ permission, range: root.range({ prefix }) });
  for (const name of ["root", "team:rw", "reader", "wide", "writes only"])
    await root.role(name).create();
  await grant("team:rw", "Readwrite", "a/");
  await grant("team:rw", "Readwrite", "alive");
  await grant("reader", "Read", "b/");
  await grant("writes only", "Write", "b/");
  for (let at = 0; at < 70; at++)
    await root.role("wide").grant({ permission: "Readwrite", key: `w/${at}` });
  for (const [name, roles] of Object.entries({ root: ["root"], ...ROLES_OF_USERS })) {
    await root.user(name).create("old");
    for (const role of roles) await root.user(name).addRole(role);
  }
  for (const ID of LEASES) await root.leaseClient.leaseGrant({ ID, TTL: 600 });
  await root.put("a/1").value("1").lease("1");
  await root.put("b/1").value("1").lease("2");
  await root.auth.authEnable();
}

/** One call, which gives the same on equal stores. */
function randomCall(random: () => number): (client: Etcd3) => Promise<unknown> {
  const one = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)] as Item;
  const [key, other, ID] = [Buffer.from(one(KEYS)), Buffer.from(one(KEYS)), one(LEASES)];
  // A range that ends before its key is empty, and the guide lists that its rights differ.
  const end = one([undefined, "\0", ...["a0", "b0", "w/4"].filter((each) => each > `${key}`)]);
  const range = { key, ...(end && { range_end: Buffer.from(end) }) };
  const put = { key, value: Buffer.from(`${random()}`) };
  const [prev_kv, lease] = [random() < 0.3, one(["0", ID])];
  const compare = [{ key: other, target: "Version", result: "Greater", version: 1 } as const];
  const call = one<(client: Etcd3) => Promise<unknown>>([
    async ({ kv }) =>
      (await kv.range(range)).kvs.map((found) => `${found.key} ${found.value} ${found.lease}`),
    async ({ kv }) => (await kv.put({ ...put, prev_kv, lease })).prev_kv?.value,
    async ({ kv }) => (await kv.put({ ...put, lease: ID })).prev_kv?.value,
    async ({ kv }) => (await kv.deleteRange({ ...range, prev_kv })).deleted,
    async ({ kv }) =>
      (
        await kv.txn({
          compare,
          success: [{ request_put: put }],
          failure: [{ request_range: range }],
        })
      ).succeeded,
    async ({ leaseClient }) => (await leaseClient.leaseGrant({ ID, TTL: 600 })).TTL,
    async ({ leaseClient }) => (await leaseClient.leaseTimeToLive({ ID })).grantedTTL,
    async ({ leaseClient }) =>
      (await leaseClient.leaseLeases()).leases
        .map((each) => each.ID)
        .filter((id) => id.length === 1)
        .sort(),
    async ({ leaseClient }) => void (await leaseClient.leaseRevoke({ ID })),
    async ({ auth }) => (await auth.userList()).users,
  ]);
  const text = JSON.stringify({
    key: `${key}`,
    other: `${other}`,
    end,
    prev_kv,
    lease,
    ID,
  });
  return Object.assign(call, {
    toString: () => `${Function.prototype.toString.call(call)} with ${text}`,
  });
}

/** etcd has another text when a certificate without a user asks for what only root may. */
function refusalOf({ message }: Error): string {
  return /user name not found|permission denied/.test(message) ? "permission denied" : message;
}

/** The first address is that of etcd. */
async function compareRandomCalls(stage: Stage, addresses: readonly string[]): Promise<void> {
  const stores = addresses.map((address) => [
    ...["app", "comma", "stranger"].map((name) => connect(stage, address, name)),
    ...(["app", "system", "system:master", "token:odd"] as const).map((name) =>
      connect(stage, address, "stranger", name),
    ),
  ]);
  for (const address of addresses) await connect(stage, address, "root").delete().prefix("alive");
  const seed = Number(process.env["SEED"] ?? 1);
  const rng = createSeededRng(seed);
  const random = () => rng.next();
  let refusals = 0;
  for (let step = 0; step < STEPS; step++) {
    const [who, call] = [Math.floor(random() * 7), randomCall(random)];
    const [expected, ...answers] = await Promise.all(
      stores.map((clients) => call(clients[who] as Etcd3).catch(refusalOf)),
    );
    assert.deepEqual(
      answers,
      [expected, expected],
      `seed ${seed}, step ${step}, client ${who}: ${call}`,
    );
    if (/permission denied/.test(`${expected}`)) refusals++;
  }
  assert.ok(refusals > 0.2 * STEPS && refusals < 0.8 * STEPS, `${refusals} refusals`);
}

/** Passes each new connection on to what is its `target` then, as a load balancer for TCP does. */
async function startProxy(stage: Stage, target: string) {
  const server = createServer((client) => {
    const { hostname, port } = new URL(`tcp://${proxy.target}`);
    pipeline(client, createConnection(Number(port), hostname), client, () => client.destroy());
  });
  stage.defer(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const proxy = { address: `127.0.0.1:${portOf(server)}`, target };
  return proxy;
}

/** Grants a lease, which `etcdctl lease keep-alive` then holds, and attaches the key to it. */
async function holdLease(stage: Stage, address: string, ttlSeconds: number, key: string) {
  const client = connect(stage, address, "stranger", "app");
  const { ID } = await client.leaseClient.leaseGrant({ TTL: ttlSeconds });
  const holder = stage.start("etcdctl", [
    `--endpoints=https://${address}`,
    ...certificateFlags(stage.folder, "app", "cacert cert key"),
    // This also limits the wait for the first renewal, but for no later one.
    "--dial-timeout=20s",
    ...["lease", "keep-alive", BigInt(ID).toString(16)],
  ]);
  const renewals = () => holder.printed().split(`keepalived with TTL(${ttlSeconds})`).length - 1;
  const isRenewed = async (times: number): Promise<void> => {
    const due = renewals() + times;
    await eventually(
      `${times} renewals of the lease of ${key}`,
      () => renewals() >= due || holder.end !== undefined,
      120_000,
    );
    assert.equal(holder.end, undefined, holder.printed());
  };
  await isRenewed(1);
  await client.put(key).value("yes").lease(ID);
  return { ID, isRenewed };
}

test(
  "N182: clients with passwords, certificates and a lease of 10 s go on, after --follow and from a snapshot",
  withPrograms(["etcd", "etcdctl", "openssl"], async (stage) => {
    const { folder } = stage;
    const guard = await makeCertificates(folder, CERTIFICATES);
    await using etcd = await startEtcd(folder, "https", guard);
    const [url, root] = [`https://${etcd.address}`, connect(stage, etcd.address, "root")];
    await provision(root);
    const access = certificateFlags(folder, "root", "etcd-ca-file etcd-cert-file etcd-key-file");
    await using command = startFollowing(url, join(folder, "followed"), ...access);
    await hasSaid(command, /The copy is complete/);
    for (const [name, password] of Object.entries(PASSWORDS))
      await root.user(name).setPassword(password);
    const proxy = await startProxy(stage, etcd.address);
    const short = await holdLease(stage, proxy.address, SHORT_TTL_SECONDS, "alive");
    const long = await holdLease(stage, etcd.address, LONG_TTL_SECONDS, "alive/long");
    const asRoot = certificateFlags(folder, "root", "cacert cert key").join(" ");
    await shell(`etcdctl --endpoints=${url} ${asRoot} snapshot save ${folder}/snapshot.db`);
    const { out } = await runCommand([
      "import",
      `${folder}/snapshot.db`,
      "--data-dir",
      `${folder}/restored`,
    ]);

    const printed = await finish(command);
    assert.doesNotMatch(printed, /LOSS/);
    const followed = await freeAddress();
    await using member = await startAsPrinted(printed, folder, followed);
    await hasSaid(member, /listening on/);
    proxy.target = followed;
    await etcd[Symbol.asyncDispose]();
    await using _restored = await startAsPrinted(out, folder, etcd.address);
    // Renewals are a third of the TTL apart. One may still be etcd's, and four more span a whole TTL.
    await Promise.all([short.isRenewed(5), long.isRenewed(1)]);
    const app = connect(stage, followed, "stranger", "app");
    await eventually("a renewal gives the lease its whole TTL again", async () => {
      const { TTL } = await app.leaseClient.leaseTimeToLive({ ID: short.ID });
      assert.ok(Number(TTL) >= SHORT_TTL_SECONDS - 2, `${TTL} s are left`);
    });
    assert.equal(await app.get("alive"), "yes");
    await eventually("the restored copy has the other lease's key", async () =>
      assert.equal(await connect(stage, etcd.address, "app").get("alive/long"), "yes"),
    );

    await using original = await startEtcd(folder, "https", guard);
    await compareRandomCalls(stage, [original.address, followed, etcd.address]);
  }),
);

test(
  "a password that etcd stores for a user with --no-password is refused by its copies too",
  withPrograms(["etcd", "etcdctl", "openssl"], async ({ folder }) => {
    const guard = await makeCertificates(folder, { root: ["/CN=root"] });
    await using etcd = await startEtcd(folder, "https", guard);
    const tls = certificateFlags(folder, "root", "cacert cert key").join(" ");
    const etcdctl = (address: string): string => `etcdctl --endpoints=https://${address} ${tls}`;
    await shell(`set -e; ctl="${etcdctl(etcd.address)}"
      $ctl user add root:secret; $ctl user add machine --no-password
      echo secret | $ctl user passwd machine --interactive=false
      $ctl user grant-role root root; $ctl user grant-role machine root
      $ctl auth enable; $ctl snapshot save ${folder}/snapshot.db`);
    const assertOnlyRoot = async (address: string): Promise<void> => {
      const readAs = (user: string) => shell(`${etcdctl(address)} --user=${user}:secret get a`);
      await eventually("root is served", () => readAs("root"));
      await assert.rejects(readAs("machine"), /authentication failed/);
    };
    await assertOnlyRoot(etcd.address);
    const access = certificateFlags(folder, "root", "etcd-ca-file etcd-cert-file etcd-key-file");
    const live = [`--from-etcd=https://${etcd.address}`, ...access];
    for (const [name, source] of Object.entries({ file: [`${folder}/snapshot.db`], live })) {
      const { out } = await runCommand(["import", ...source, `--data-dir=${folder}/${name}`]);
      const address = await freeAddress();
      await using _copy = await startAsPrinted(out, folder, address);
      await assertOnlyRoot(address);
    }
  }),
);
