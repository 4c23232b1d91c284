/** A small cluster with something of everything that is stored, as a release leaves it on disk. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ask, type NodeProcess, type ProcessCluster, withCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { ROOT, run } from "./releases.ts";
import { caucus, formedInZone, type Operations, writeOperations } from "./sample-operations.ts";

/** What `sample.json` says about the files beside it. */
export interface Sample {
  /** Both were made for this sample, and open nothing else. */
  readonly secret: string;
  readonly token: string;
  readonly lease: string;
  readonly lockToken: number;
  /** A write of a session, which is answered the same when it is repeated. */
  readonly sessionWrite: { readonly path: string; readonly json: object; readonly answer: unknown };
  /** Since 0.4.0: the Consul session that holds the key `held`, and the password of `user:app`. */
  readonly consulSession?: string;
  readonly password?: string;
  /** Since 0.5.0: the secret of a token of Consul that may read `jobs/`, except for `jobs/2`. */
  readonly consulToken?: string;
  /** Since 0.5.0: a user whose password has come from etcd, as a bcrypt hash. */
  readonly importedUser?: { readonly name: string; readonly password: string };
  /** Since 0.6.0. */
  readonly operations?: Operations;
  /** What the release answered, by path. */
  readonly answers: Readonly<Record<string, unknown>>;
}

export const SAMPLE_FLAGS: readonly string[] = [
  "--gossip-look-ms",
  "0",
  "--disk-reserve-bytes",
  "0",
];

const ETCD_SNAPSHOT: string = join(ROOT, "e2e/etcd/fixtures/3.5.30.db.gz");

/** Writes `data/`, `backup`, `export.ndjson` and `sample.json` into `folder`. */
export async function writeSample(program: string, engine: string, folder: string): Promise<void> {
  const secret = createSecret();
  const flags = [...SAMPLE_FLAGS, "--storage", engine];
  mkdirSync(folder, { recursive: true });
  const imported = join(folder, "imported");
  const target = ["--data-dir", imported, "--storage", engine];
  await run(process.execPath, [program, "import", ETCD_SNAPSHOT, ...target]);
  const options = { size: 1, program, secret, flags, dataDirectories: [imported] };
  await withCluster({ ...options, ports: "shared", formedBy: formedInZone }, async (cluster) => {
    const node = cluster.node(1);
    const firstRevision = await revisionOf(node);
    await writeKeys(node);
    // So that RocksDB has tables as well as a log.
    await node.kill("SIGTERM");
    await node.start();
    await cluster.ready();
    await caucus(cluster, "auth", "role", "set", "worker", "read,write=jobs/*");
    await caucus(cluster, "auth", "user", "set", "user:alice", "--roles", "worker");
    await caucus(cluster, "auth", "quota", "set", "jobs/", "--keys-max", "2");
    const create = ["auth", "token", "create", "worker", "--roles", "worker", "--ttl", "never"];
    const token = (await caucus(cluster, ...create)).trim();
    const lease = (await caucus(cluster, "lease", "grant", "1h")).trim();
    await answerOf(node, "/api/txn", {
      success: [{ op: "put", key: "leased", value: "1", lease }],
    });
    const claim = (await answerOf(node, "/api/locks/nightly", { lease })) as { token: number };
    const { session } = (await answerOf(node, "/api/sessions", {})) as { session: number };
    const path = `/api/txn?session=${session}&sequence=1`;
    const json = { success: [{ op: "put", key: "jobs/2", value: "once" }] };
    const sessionWrite = { path, json, answer: await answerOf(node, path, json) };
    await registerServices(cluster);
    const consulSession = await writeConsulKeys(node);
    const password = await addPasswordUser(cluster);
    const consulToken = await addConsulAcls(node);
    const operations = await writeOperations(cluster, folder);
    await caucus(cluster, "backup", join(folder, "backup"));
    writeFileSync(join(folder, "export.ndjson"), await caucus(cluster, "export"));
    const answers = await answersOf(node, lease, firstRevision);
    // The harder case: the state may lag behind the log.
    await node.kill("SIGKILL");
    cpSync(node.dataDirectory, join(folder, "data"), { recursive: true });
    const sample: Sample = {
      secret: secret.reveal(),
      token,
      lease,
      lockToken: claim.token,
      sessionWrite,
      consulSession,
      password,
      consulToken,
      importedUser: { name: "system:app", password: "pässword" },
      operations,
      answers,
    };
    writeFileSync(join(folder, "sample.json"), JSON.stringify(sample, undefined, 1));
  });
  rmSync(imported, { recursive: true, force: true });
}

export function readSample(folder: string): Sample {
  return JSON.parse(readFileSync(join(folder, "sample.json"), "utf8")) as Sample;
}

async function writeKeys(node: NodeProcess): Promise<void> {
  const puts = [
    { key: "colour", value: "red" },
    { key: "colour", value: "green" },
    { key: "colour", value: "blue" },
    { key: "empty", value: "" },
    { key: "größe/😀", value: "zwölf" },
    { key: "bytes", value: "AP+A", encoding: "base64" },
    { key: "large", value: "0123456789".repeat(500) },
    { key: "jobs/1", value: "resize" },
    { key: "deleted", value: "soon" },
    { key: "very-large", value: "0123456789".repeat(110_000) },
  ];
  for (const put of puts) await answerOf(node, "/api/write", put);
  await answerOf(node, "/api/delete", { key: "deleted" });
}

async function registerServices(cluster: ProcessCluster): Promise<void> {
  await caucus(cluster, "auth", "role", "set", "shop", "register=web", "discover=db*");
  const web = ["web", "--id", "web-1", "--port", "8080", "--tag", "v2", "--meta", "team=shop"];
  await caucus(cluster, "service", "register", ...web);
  await caucus(cluster, "service", "maintenance", "web", "--id", "web-1");
  const node = cluster.node(1);
  const json = {
    Node: "hosted",
    Address: "192.0.2.7",
    Service: { Service: "db", Port: 5432 },
    Check: { CheckID: "db-up", Name: "up", ServiceID: "db", Status: "warning" },
  };
  await putToConsul(node, "catalog/register", json);
}

/** Returns the session that holds `held`. It ends with the check `db-up`. */
async function writeConsulKeys(node: NodeProcess): Promise<string> {
  const session = {
    Name: "holder",
    Node: "hosted",
    NodeChecks: ["db-up"],
    TTL: "1h",
    LockDelay: "5s",
  };
  const { ID } = (await putToConsul(node, "session/create", session)) as { ID: string };
  await putToConsul(node, "session/create", { Node: "hosted", NodeChecks: [], Behavior: "delete" });
  assert.equal(await putToConsul(node, `kv/held?acquire=${ID}&flags=42`, { by: "holder" }), true);
  assert.equal(await putToConsul(node, "kv/flagged?flags=18446744073709551615", {}), true);
  return ID;
}

async function addPasswordUser(cluster: ProcessCluster): Promise<string> {
  const password = randomUUID();
  const file = join(dirname(cluster.secretFile), "passwords");
  writeFileSync(file, `app:${password}\n`, { mode: 0o600 });
  await caucus(cluster, "auth", "user", "set", "user:app", "--roles", "worker");
  await caucus(cluster, "auth", "user", "passwords", file);
  return password;
}

/** Returns the secret of a token. The anonymous token may read `colour`. */
async function addConsulAcls(node: NodeProcess): Promise<string> {
  const policies = {
    jobs: 'key_prefix "jobs/" { policy = "read" }\nkey "jobs/2" { policy = "deny" }',
    colour: '{"key": {"colour": {"policy": "read"}}}',
  };
  for (const [Name, Rules] of Object.entries(policies))
    await putToConsul(node, "acl/policy", { Name, Rules });
  await putToConsul(node, "acl/role", { Name: "worker", Policies: [{ Name: "jobs" }] });
  await putToConsul(node, "acl/token/00000000-0000-0000-0000-000000000002", {
    Policies: [{ Name: "colour" }],
  });
  const token = { Roles: [{ Name: "worker" }], ServiceIdentities: [{ ServiceName: "web" }] };
  return ((await putToConsul(node, "acl/token", token)) as { SecretID: string }).SecretID;
}

/** The body of a PUT below `/v1` that must succeed. */
export async function putToConsul(node: NodeProcess, path: string, json: object): Promise<unknown> {
  const url = `https://${node.apiAddress}/v1/${path}`;
  const { status, text } = await requestHttps(url, { ...node.tls, method: "PUT", json });
  assert.equal(status, 200, text);
  return JSON.parse(text);
}

async function revisionOf(node: NodeProcess): Promise<number> {
  return ((await answerOf(node, "/api/kv")) as { revision: number }).revision;
}

async function answersOf(
  node: NodeProcess,
  lease: string,
  firstRevision: number,
): Promise<Sample["answers"]> {
  const length = (await revisionOf(node)) - firstRevision + 1;
  const changes = `/api/changes?revision=${firstRevision + 1}`;
  const { revisions } = (await answerOf(node, changes)) as { revisions: { time_ms: number }[] };
  const paths = [
    changes,
    ...revisions.map(({ time_ms }) => `/api/revision?time_ms=${time_ms}`),
    "/api/kv",
    ...Array.from({ length }, (_, offset) => `/api/kv?revision=${firstRevision + offset}`),
    `/api/leases/${lease}`,
    "/api/locks/nightly",
    ...["roles", "users", "tokens", "settings"].map((name) => `/api/auth/${name}`),
    ...["policies", "roles", "tokens"].map((name) => `/v1/acl/${name}`),
    "/api/quotas",
    "/api/throttles",
    ...["session/list", "kv/held", "kv/flagged"].map((path) => `/v1/${path}`),
    ...["web", "db"].map((name) => `/api/services/${name}?consistency=linearizable`),
  ];
  const answers: Record<string, unknown> = {};
  for (const path of paths) answers[path] = await answerOf(node, path);
  return answers;
}

/** The body of a request that must succeed: a POST with `json`, otherwise a GET. */
export async function answerOf(node: NodeProcess, path: string, json?: object): Promise<unknown> {
  const { body, status } = await ask(node, path, { json });
  assert.ok(status < 300, `${path}: ${status} ${JSON.stringify(body)}`);
  return body;
}
