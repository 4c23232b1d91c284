/** E18: exports beside a program that somebody has forgotten to stop. */
import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { runCommand, scratchFolder } from "@caucus/cli/internal";
import { RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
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

test("an export says that it lacks writes, and fails for that only on demand", async (t) => {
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
      let tries = 0;
      const { code, out } = await eventually("a write during the export", async () => {
        const ran = await exported(`--etcd-snapshot ${folder}/nightly-${tries++}`);
        return /WRITTEN TO/.test(ran.out) && ran;
      });
      assert.equal(code, 0);
      assert.doesNotMatch(out, /Stop Caucus/);
      assert.equal(readdirSync(folder).length, tries);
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
      assert.doesNotMatch(err, /of-app/);
    },
  );
  assert.equal((await run(app, "export --for-consul")).code, 14);
});
