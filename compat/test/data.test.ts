/** Directories, backups and exports that releases wrote open whole (src/sample-data.ts). */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, needs, sampled } from "@caucus/base/testing";
import {
  ask,
  clusterView,
  LAST_RELEASE,
  type NodeProcess,
  type ProcessCluster,
  programOf,
  RELEASES,
  runCommand,
  withCluster,
} from "@caucus/cli/testing";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import { type ClusterSecret, parseSecretRing } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { fixturesOf, ROOT, run } from "../src/releases.ts";
import {
  answerOf,
  putToConsul,
  readSample,
  SAMPLE_FLAGS,
  type Sample,
} from "../src/sample-data.ts";
import { assertPlacements, caucus, formedInZone, startStandby } from "../src/sample-operations.ts";

// packages/node/test/old-directory.test.ts has the directory of 0.1.0.
for (const [place, { version }] of RELEASES.slice(1).entries()) {
  const archiveOf = (engine: string): string => join(fixturesOf(version), `${engine}.tar.gz`);
  // A sample still opens each archive. Most users come from the last release.
  const engines = place % 2 === 0 ? ["rocksdb", "lmdb"] : ["lmdb", "rocksdb"];
  for (const engine of sampled(engines, version === LAST_RELEASE.version ? 2 : 1)) {
    test(
      `a directory that ${version} wrote with ${engine} opens whole, and goes on`,
      needs(engine),
      async (t) => {
        const { folder, sample } = await unpack(t, archiveOf(engine));
        await withSample(sample, join(folder, "data"), async (cluster) => {
          const node = cluster.node(1);
          const hasRisen = async () =>
            assert.equal((await clusterView(node)).state_level, KNOWN_STATE_LEVEL);
          // The level waits for every member, and the sample's standby starts last.
          if (sample.operations === undefined)
            await eventually("the state level has risen", hasRisen);
          await assertAnswers(node, sample, Object.keys(sample.answers));
          assert.equal(
            await caucus(cluster, "export"),
            readFileSync(join(folder, "export.ndjson"), "utf8"),
          );
          const { answer, json, path } = sample.sessionWrite;
          assertWithin(answer, await answerOf(node, path, json), "the repeated write");
          await assertRulesHold(node, sample);
          await assertSessionAndPasswordHold(node, sample);
          await assertAclsAndImportHold(node, sample);
          await assertOperationsGoOn(cluster, sample, folder);
          await eventually("the state level has risen", hasRisen);
        });
      },
    );
  }

  for (const engine of sampled(engines.toReversed())) {
    test(`a backup that ${version} made from ${engine} is restored whole`, async (t) => {
      const { folder, sample } = await unpack(t, archiveOf(engine));
      const restored = join(folder, "restored");
      const restore = ["restore", join(folder, "backup"), "--data-dir", restored, "--id", "1"];
      await run(process.execPath, [programOf(ROOT), ...restore]);
      await withSample(sample, restored, async (cluster) => {
        // A restore begins a new history, at a higher revision and index of the registry.
        const present = Object.keys(sample.answers).filter(
          (path) => !/\?(revision|time_ms)=/.test(path),
        );
        await assertAnswers(cluster.node(1), sample, present, ["revision", "index"]);
        await assertRulesHold(cluster.node(1), sample);
        await assertSessionAndPasswordHold(cluster.node(1), sample);
        await assertAclsAndImportHold(cluster.node(1), sample);
      });
    });
  }

  test(`an export of ${version} is imported whole`, async (t) => {
    const { folder, sample } = await unpack(t, archiveOf("lmdb"));
    await withSample(sample, join(folder, "empty"), async (cluster) => {
      await caucus(cluster, "import", join(folder, "export.ndjson"));
      const imported = await answerOf(cluster.node(1), "/api/kv");
      // An export has neither the history, nor the keys of leases, nor the holders of keys.
      const { entries } = sample.answers["/api/kv"] as { entries: object[] };
      const lasting = { entries: entries.filter((entry) => !("lease" in entry)) };
      assertWithin(lasting, imported, "the keys", [
        "create_revision",
        "mod_revision",
        "version",
        "holder",
      ]);
    });
  });
}

for (const { version } of RELEASES.slice(1)) {
  test(`a backup that ${version} made becomes a snapshot of etcd`, async (t) => {
    const { folder } = await unpack(t, join(fixturesOf(version), "rocksdb.tar.gz"));
    const [backup, snapshot] = [join(folder, "backup"), join(folder, "snapshot")];
    const reportOf = async (...argv: readonly string[]) => {
      const { code, err, out } = await runCommand([...argv, "--json"]);
      assert.equal(code, 0, err);
      return JSON.parse(out);
    };
    const exporting = ["export", "--backup", backup, "--etcd-snapshot", snapshot];
    // The sample has what only Caucus can hold.
    exporting.push("--accept-losses=flags,access,services");
    writeFileSync(join(folder, "root"), "new");
    const dry = ["--dry-run", "--root-password-file", join(folder, "root")];
    assert.equal((await reportOf(...exporting, ...dry)).has_auth, true);
    await reportOf(...exporting, "--without-auth");
    const { keys, leases } = await reportOf("import", snapshot, "--dry-run", "--data-dir", folder);
    assert.equal(keys, (await reportOf("backup", "verify", backup)).keys);
    assert.ok(leases > 0);
  });
}

async function unpack(t: TestContext, archive: string) {
  assert.ok(existsSync(archive), archive);
  const folder = mkdtempSync(join(tmpdir(), "caucus-sample-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  await run("tar", ["-xzf", archive, "--no-same-owner", "-C", folder]);
  return { folder, sample: readSample(folder) };
}

function withSample(
  sample: Sample,
  directory: string,
  body: (cluster: ProcessCluster) => Promise<void>,
) {
  const [secret] = parseSecretRing(sample.secret, "the sample") as readonly ClusterSecret[];
  assert.ok(secret !== undefined);
  const options = { size: 1, secret, flags: SAMPLE_FLAGS, dataDirectories: [directory] };
  const zone = sample.operations === undefined ? {} : { formedBy: formedInZone };
  return withCluster({ ...options, ...zone, ports: "shared" }, body);
}

async function assertAnswers(
  node: NodeProcess,
  sample: Sample,
  paths: string[],
  changed: string[] = [],
) {
  for (const path of paths) {
    assertWithin(sample.answers[path], await answerOf(node, path), path, [
      "remaining_ms",
      ...changed,
    ]);
  }
}

/** The token, its role, the quota, the lock and the lease are in force, not only listed. */
async function assertRulesHold(node: NodeProcess, { lease, lockToken, token }: Sample) {
  const statusOf = async (key: string) => {
    const options = {
      ca: node.tls?.ca,
      headers: { authorization: `Bearer ${token}` },
      json: { key, value: "1" },
    };
    const { status, text } = await requestHttps(`https://${node.apiAddress}/api/write`, options);
    return status === 200 ? "written" : JSON.parse(text).code;
  };
  assert.equal(await statusOf("jobs/1"), "written");
  assert.equal(await statusOf("jobs/3"), "quota_exceeded");
  assert.equal(await statusOf("colour"), "permission_denied");
  const fenced = (number: number) =>
    ask(node, `/api/write?lock=nightly&token=${number}`, { json: { key: "fenced", value: "1" } });
  assert.equal((await fenced(lockToken)).status, 200);
  assert.notEqual((await fenced(lockToken + 1)).status, 200);
  const revoked = await requestHttps(`https://${node.apiAddress}/api/leases/${lease}`, {
    ...node.tls,
    method: "DELETE",
  });
  assert.ok(revoked.status < 300, revoked.text);
  assert.equal((await ask(node, "/api/kv/leased")).status, 404);
}

async function assertSessionAndPasswordHold(node: NodeProcess, sample: Sample) {
  if (sample.consulSession === undefined) return;
  const signIn = async (password: unknown) => {
    const options = { ca: node.tls?.ca, json: { name: "app", password } };
    return (await requestHttps(`https://${node.apiAddress}/api/auth/sign-in`, options)).status;
  };
  assert.deepEqual([await signIn(sample.password), await signIn("wrong")], [200, 401]);
  const holder = async () => Object(await answerOf(node, "/v1/kv/held"))[0].Session;
  assert.equal(await holder(), sample.consulSession);
  await putToConsul(node, "catalog/deregister", { Node: "hosted", CheckID: "db-up" });
  assert.equal(await holder(), undefined);
}

async function assertAclsAndImportHold(node: NodeProcess, { consulToken, importedUser }: Sample) {
  if (consulToken === undefined) return;
  const request = (path: string, options: object) =>
    requestHttps(`https://${node.apiAddress}${path}`, { ca: node.tls?.ca, ...options });
  const keysOf = async (headers: object) =>
    JSON.parse((await request("/v1/kv/?keys", { headers })).text);
  assert.deepEqual(await keysOf({ "x-consul-token": consulToken }), ["jobs/1"]);
  assert.deepEqual(await keysOf({}), ["colour"]);
  assert.equal((await request("/api/auth/sign-in", { json: importedUser })).status, 200);
}

/** The zones and the policy are kept, the revert is finished, and the standby follows again. */
async function assertOperationsGoOn(cluster: ProcessCluster, sample: Sample, folder: string) {
  if (sample.operations === undefined) return;
  await assertPlacements(cluster.node(1));
  assert.equal((await clusterView(cluster.node(1))).hand_over, false);
  // Only the plan has the old values after this.
  await caucus(cluster, "kv", "compact", "now");
  await caucus(cluster, ...sample.operations.revert, "--plan-dir", join(folder, "plans"));
  const standby = await startStandby(cluster, folder);
  await eventually("the standby has the reverted keys", async () => {
    const { entries } = Object(await answerOf(standby, "/api/kv?prefix=undo/&consistency=local"));
    assert.deepEqual(
      entries.map(({ value }: { value: string }) => value),
      ["a", "b", "c"],
    );
  });
}

/** Answers may have gained fields, and built-in roles rights. */
function assertWithin(before: unknown, now: unknown, where: string, changed: string[] = []): void {
  if (typeof before !== "object" || before === null || typeof now !== "object" || now === null) {
    assert.equal(now, before, where);
    return;
  }
  if ("is_built_in" in before && before.is_built_in) return;
  if (Array.isArray(before)) assert.equal((now as unknown[]).length, before.length, where);
  for (const [name, value] of Object.entries(before)) {
    if (!changed.includes(name))
      assertWithin(value, Reflect.get(now, name), `${where} ${name}`, changed);
  }
}
