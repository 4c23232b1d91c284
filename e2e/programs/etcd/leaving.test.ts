/** Stores go from the real etcd to Caucus and back. `SEED` chooses their content. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createSeededRng } from "@caucus/base";
import { eventually, startEtcd } from "@caucus/base/testing";
import { runCommand } from "@caucus/cli/testing";
import { createSecret, rootCredentials } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { ALL, base64, type call, freeAddress, must, put, startServing } from "../../etcd/moving.ts";
import { makeCertificates, restoreAsPrinted } from "../../etcd/real-etcd.ts";
import { shell } from "../example.ts";
import { withPrograms } from "../stage.ts";

const SEED = Number(process.env["SEED"] ?? 1);
const VALUE_BYTES_MAX = 1.5 * 2 ** 20;

type Answer = Awaited<ReturnType<typeof call>> &
  Partial<Record<"users" | "roles", string[]> & Record<"token" | "ID" | "perm", string>>;
type Ask = (path: string, json?: object) => Promise<Answer>;

/** Throws the message of an error. */
async function signIn(address: string, ca: string, name: string, password: string): Promise<Ask> {
  const as =
    (headers: Record<string, string>): Ask =>
    async (path, json = {}) => {
      const { text } = await requestHttps(`https://${address}/v3/${path}`, { ca, json, headers });
      const answer: Answer = JSON.parse(text);
      if (answer.message !== undefined) throw new Error(`${path}: ${answer.message}`);
      return answer;
    };
  if (name === "") return as({});
  const { token = "" } = await as({})("auth/authenticate", { name, password });
  return as({ authorization: token });
}

async function writeAtRandom(ask: Ask, seed: number, user: string): Promise<void> {
  const rng = createSeededRng(seed);
  const below = (end: number): number => Math.floor(rng.next() * end);
  const bytes = (outputLength: number): string =>
    base64(createHash("shake128", { outputLength }).update(`${rng.next()}`).digest());
  const leases = ["0", "0", "0"];
  for (let count = 0; count < 4; count++) {
    // A negative id is one above 2^63 in Caucus.
    const wanted = count === 2 ? `-${1 + below(2 ** 50)}` : "0";
    const { ID = "" } = await ask("lease/grant", { ID: wanted, TTL: 600 + below(600) });
    leases.push(ID);
    await ask("kv/put", { key: base64(`lock/${BigInt(ID).toString(16)}`), lease: ID });
  }
  const keyAt = (at: number): string => base64(Uint8Array.of(at % 256, 0, 255, at >> 8));
  for (let round = 0; round < 25; round++) {
    const keys = new Set(Array.from({ length: 1 + below(60) }, () => keyAt(below(1_000))));
    const success = Array.from(keys, (key) => {
      const value = bytes([1, 1_024, 1_025, 1 + below(9_000)][below(4)] ?? 0);
      if (below(5) === 0) return { request_delete_range: { key } };
      return {
        request_put: { key, lease: leases[below(leases.length)], ...(below(9) && { value }) },
      };
    });
    await ask("kv/txn", { success });
  }
  await ask("kv/put", { key: base64(`large/${user}`), value: bytes(VALUE_BYTES_MAX) });
  await ask("auth/role/add", { name: `${user}:rôle` });
  for (const [permType, key, range_end] of [
    ["READ", base64(`${user}/`), base64(`${user}0`)],
    ["WRITE", keyAt(below(100)), ""],
    ["READWRITE", keyAt(200 + below(50)), "AA=="],
  ])
    await ask("auth/role/grant", { name: `${user}:rôle`, perm: { permType, key, range_end } });
  await ask("auth/user/add", { name: user, password: "pässword", options: {} });
  await ask("auth/user/grant", { user, role: `${user}:rôle` });
  await ask("kv/deleterange", { key: base64(`lock/${BigInt(leases[4] ?? 0).toString(16)}`) });
}

async function answersOf(ask: Ask): Promise<Record<string, unknown>> {
  const answers: Record<string, unknown> = { keys: (await ask("kv/range", ALL)).kvs };
  const claims = { key: base64("lock/"), range_end: base64("lock0"), sort_target: "CREATE" };
  answers["waiters"] = (await ask("kv/range", { ...claims, sort_order: "ASCEND" })).kvs;
  for (const { ID } of (await ask("lease/leases")).leases ?? []) {
    const { grantedTTL, keys = [] } = await ask("lease/timetolive", { ID, keys: true });
    answers[`lease ${ID}`] = [grantedTTL, keys.toSorted()];
  }
  for (const name of (await ask("auth/user/list")).users ?? [])
    answers[`user ${name}`] = (await ask("auth/user/get", { name })).roles;
  for (const role of (await ask("auth/role/list")).roles ?? [])
    answers[`role ${role}`] = (await ask("auth/role/get", { role })).perm;
  return answers;
}

async function importFromEtcd(folder: string): Promise<string> {
  await using etcd = await startEtcd(folder, "http", ["--max-request-bytes=2000000"]);
  await writeAtRandom((path, json) => must(etcd.address, path, json), SEED, "early");
  const etcdctl = `etcdctl --endpoints ${etcd.address}`;
  await shell(
    `${etcdctl} user add root:old; ${etcdctl} user grant-role root root; ${etcdctl} auth enable`,
    `${etcdctl} --user root:old snapshot save ${folder}/there`,
    `npx caucus import ${folder}/there --data-dir ${folder}/caucus`,
  );
  return join(folder, "caucus");
}

test(
  `E16: etcd answers as Caucus did, and goes on from there (SEED=${SEED})`,
  withPrograms(["etcd", "etcdctl", "openssl"], async ({ folder }) => {
    const secret = createSecret();
    const dataDirectories = [await importFromEtcd(folder)];
    const flags = ["--etcd-request-bytes-max=2000000"];
    await using source = await startServing({ dataDirectories, secret, flags });
    const { ca: ourCa } = await rootCredentials([secret]);
    const ours = await eventually("root", () => signIn(source.etcd, ourCa, "root", "old"));
    await writeAtRandom(ours, SEED + 1_000_000, "late");
    const asRoot = [
      `--endpoint=${source.cluster.node(1).apiAddress}`,
      `--secret-file=${source.cluster.secretFile}`,
    ];
    await runCommand(["kv", "put", "disposable", "1", "--ttl=10m", ...asRoot]);
    const before = await answersOf(ours);
    const { revision } = (await ours("kv/range", { key: "AA==" })).header;
    const back = ["export", `--etcd-snapshot=${folder}/back`, ...asRoot];
    assert.match(
      (await runCommand(back)).err,
      /\n {2}access: LOCKS OUT "late", until[^\n]*\nNothing/,
    );
    const { out } = await runCommand([...back, "--accept-losses=access"]);

    await makeCertificates(folder, {});
    const [address, ca] = [await freeAddress(), readFileSync(join(folder, "ca.crt"), "utf8")];
    await using _etcd = await restoreAsPrinted(out, folder, `https://${address}`);
    const as = (name: string, password = ""): Promise<Ask> => signIn(address, ca, name, password);
    const root = await eventually("root", () => as("root", "old"));
    assert.deepEqual(await answersOf(root), before);

    await assert.rejects((await as(""))("kv/range", ALL), /user name is empty/);
    for (const password of ["", "pässword"])
      await assert.rejects(as("late", password), /invalid user ID or password/);
    await root("auth/user/changepw", { name: "late", password: "new" });
    await (await as("late", "new"))("kv/range", { key: base64("late/a") });
    const early = await as("early", "pässword");
    await early("kv/range", { key: base64("early/a") });
    await assert.rejects(early("kv/range", ALL), /permission denied/);

    const etcdctl = `etcdctl --endpoints https://${address} --cacert ${folder}/ca.crt --user root:old`;
    for (const from of [revision, BigInt(revision) + 1n])
      await assert.rejects(shell(`${etcdctl} watch a --rev ${from} 2>&1`), /has been compacted/);
    const again = await as("root", "old");
    const large = { key: base64("large/late"), value: base64(Buffer.alloc(VALUE_BYTES_MAX)) };
    const { header } = await again("kv/put", large);
    assert.ok(BigInt(header.revision) > BigInt(revision) + 1_000_000_000n);
    await again("kv/deleterange", { key: "AA==", range_end: base64("`") });
    const [{ ID } = { ID: "" }] = (await again("lease/leases")).leases ?? [];
    const last = (await again("lease/revoke", { ID })).header.revision;
    const changed = await answersOf(again);
    assert.ok(!JSON.stringify(changed).includes(`"lease":"${ID}"`));
    await shell(`${etcdctl} compaction --physical ${last}`, `${etcdctl} defrag`);
    assert.deepEqual(await answersOf(again), changed);
    // It runs bbolt's own check of the file.
    await shell(`etcdctl snapshot status ${folder}/back`);
  }),
);

test(
  "an empty store goes back too",
  withPrograms(["etcd", "etcdctl"], async ({ folder }) => {
    await using source = await startServing();
    const endpoint = `--endpoint=${source.cluster.node(1).apiAddress}`;
    const { out } = await runCommand(["export", `--etcd-snapshot=${folder}/back`, endpoint]);
    const address = await freeAddress();
    await using _etcd = await restoreAsPrinted(out, folder, `http://${address}`);
    assert.equal((await eventually("etcd", () => must(address, "kv/range", ALL))).kvs, undefined);
    const { revision } = (await put(address, "first")).header;
    assert.match(out, new RegExp(`etcd continues from ${BigInt(revision) - 1n}\n`));
  }),
);
