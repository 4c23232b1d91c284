/** E18: exports beside a program that somebody has forgotten to stop. */
import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster, runCommand, scratchFolder } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ConsulApi } from "../consul/consul-api.ts";
import { put, startServing } from "./moving.ts";

/** Repeats `write` until `work` has ended. */
async function beside<Result>(write: () => Promise<unknown>, work: () => Promise<Result>) {
  let isDone = false;
  const writers = Array.from({ length: 3 }, async () => {
    while (!isDone) await write();
  });
  try {
    return await work();
  } finally {
    isDone = true;
    await Promise.all(writers);
  }
}

test("an export for a move fails if it lacks writes, and one of keys only on demand", async (t) => {
  const folder = scratchFolder(t);
  await using source = await startServing();
  const exported = (line: string) =>
    runCommand(["export", ...line.split(" "), `--endpoint=${source.cluster.node(1).apiAddress}`]);
  await beside(
    () => put(source.etcd, "busy"),
    async () => {
      for (const format of [`--etcd-snapshot ${folder}/strict`, "--for-consul", "--prefix b"]) {
        const { code, err, out } = await exported(`${format} --require-quiet-ms 300`);
        assert.match(`${code} ${err}`, /^11 .*WRITTEN TO, up to revision \d+, such as "busy"/s);
        if (format === "--for-consul") assert.throws(() => JSON.parse(out));
      }
      assert.deepEqual(readdirSync(folder), []);
      assert.equal((await exported("--prefix other/ --require-quiet-ms 300")).code, 0);
      assert.equal((await exported("--prefix b")).code, 0);
      let tries = 0;
      for (const format of [() => `--etcd-snapshot ${folder}/${tries++}`, () => "--for-consul"]) {
        const { code, err } = await eventually("a write during the export", async () => {
          const ran = await exported(`${format()} --accept-losses keys,access`);
          return /WRITTEN TO/.test(ran.out + ran.err) && ran;
        });
        assert.match(`${code} ${err}`, /^11 .*--accept-losses keys,access,later-writes\n$/s);
      }
      assert.equal(readdirSync(folder).length, tries - 1);
      const copy = `--etcd-snapshot ${folder}/copy --require-quiet-ms 300`;
      assert.match(
        (await exported(`${copy} --accept-losses later-writes`)).out,
        /ACCEPTED.*"busy"/,
      );
      assert.equal((await exported(`${copy.replace("/copy", "/dry")} --dry-run`)).code, 0);
    },
  );
  const { out } = await exported(`--etcd-snapshot ${folder}/last --require-quiet-ms 0`);
  assert.match(out, /meanwhile +not written to.*Stop Caucus/s);
});

test("the writer is named only to whoever may know it, and nobody exports a part for the whole", async (t) => {
  const folder = scratchFolder(t);
  await using cluster = await RegistryCluster.start({ secret: createSecret() });
  const endpoint = `--endpoint=https://${cluster.members.node(1).apiAddress}`;
  const asRoot = [endpoint, `--secret-file=${cluster.members.secretFile}`];
  const run = (as: readonly string[], line: string) => runCommand([...line.split(" "), ...as]);
  await eventually(
    "a role",
    async () => (await run(asRoot, "auth role set app read,write=app/*")).code === 0,
  );
  writeFileSync(join(folder, "ca"), (await runCommand(["secret", "ca", asRoot[1] ?? ""])).out);
  const as = async (role: string): Promise<string[]> => {
    const { out } = await run(asRoot, `auth token create of-${role} --roles ${role}`);
    writeFileSync(join(folder, role), out, { mode: 0o600 });
    return [endpoint, `--ca-file=${folder}/ca`, `--token-file=${folder}/${role}`];
  };
  const [app, backup] = [await as("app"), await as("backup")];
  const line = `export --etcd-snapshot ${folder}/file --without-auth --require-quiet-ms 1000`;
  await beside(
    () => run(app, "kv put app/a 1"),
    async () => {
      assert.match(
        (await run(asRoot, line)).err,
        /WRITTEN TO.*, by token:of-app, such as "app\/a"/,
      );
      const { code, err } = await run(backup, line);
      assert.match(`${code} ${err}`, /^11 .*WRITTEN TO/s);
      assert.doesNotMatch(err, /WRITTEN TO.*of-app/);
    },
  );
  assert.equal((await run(app, "export --for-consul")).code, 14);

  let users = 0;
  const disable = () => run(asRoot, `auth user set cert:${users++ % 500} --disabled`);
  writeFileSync(join(folder, "password"), "new");
  const withAuth = line.replace("--without-auth", `--root-password-file ${folder}/password`);
  const { err } = await beside(disable, () => run(asRoot, withAuth));
  assert.match(err, /later-writes: the users or roles of Caucus have changed/);

  const consul = new ConsulApi(cluster.members.node(1), {
    "x-consul-token": (await run(asRoot, "auth token create a --roles admin")).out.trim(),
  });
  const { ID } = await eventually("a session", () =>
    consul.ok<{ ID: string }>("PUT session/create", {}),
  );
  await consul.ok(`PUT kv/app/lock?acquire=${ID}&flags=3304740253564472344`, "me");
  assert.equal((await run(app, "export --prefix app/")).code, 0);
  await consul.ok(`PUT kv/app/held?acquire=${ID}`, "stays");
  assert.match((await run(app, "export --prefix app/")).err, /keys: .*may outlast.*"app\/held"/);
  assert.match((await run(asRoot, "export --prefix app/")).out, /"stays"/);
});
