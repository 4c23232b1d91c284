/** Finding a mistake and undoing it, in a cluster with a secret and an agent. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { runCommand } from "@caucus/cli/internal";
import { ask, RegistryCluster } from "@caucus/cli/testing";
import { KNOWN_STATE_LEVEL } from "@caucus/node";
import { createSecret } from "@caucus/security";

const LARGE = "x".repeat(5_000);

async function callersOf(cluster: RegistryCluster, other: RegistryCluster) {
  const member = cluster.members.node(1);
  await eventually("the state level has risen", async () =>
    assert.equal(Object((await ask(member, "/api/cluster")).body).state_level, KNOWN_STATE_LEVEL),
  );
  const agent = await cluster.addAgent("agent");
  const HOME = dirname(cluster.members.secretFile);
  const as = (environment: Record<string, string>) => (line: string) =>
    runCommand([...line.split(" "), "--timeout-ms=30000"], {
      environment: { HOME, CAUCUS_ENDPOINT: `http://${agent.apiAddress}`, ...environment },
    });
  const app = as({ CAUCUS_TOKEN: await cluster.token("app", "read,write,delete=app/*") });
  const reader = as({
    CAUCUS_TOKEN: await cluster.token("looker", "read=app/*", "cluster:operate"),
  });
  const elsewhere = as({ CAUCUS_ENDPOINT: other.members.node(1).apiAddress });
  return { app, elsewhere, HOME, reader };
}

test("K170: a mistake is found by time and user, and undone from the history and from a backup", async () => {
  await using cluster = await RegistryCluster.start({ secret: createSecret() });
  await using other = await RegistryCluster.start();
  const { app, elsewhere, HOME, reader } = await callersOf(cluster, other);
  await cluster.caucus("kv", "put", "secret/name", "1");
  await eventually("the agent serves", async () =>
    assert.equal((await app("kv put app/a 1")).err, ""),
  );
  await app(`kv put app/b ${LARGE}`);
  const good = JSON.parse((await app("kv changes app/b --exact --json")).out);
  const [time, exported] = [
    new Date(good.time_ms).toISOString(),
    (await app("export --prefix app/")).out,
  ];
  await cluster.caucus("kv", "delete", "--prefix", "app/");
  await app("kv put app/junk 1");

  const listed = await reader(`kv changes app/ --since ${time}`);
  assert.match(listed.err, new RegExp(`is \\S+ \\(.+\\): revision ${good.revision}, made at`));
  assert.equal(
    listed.out.replace(/^\d+ {2}20\S+ {2}/gm, ""),
    "root  delete  app/a\nroot  delete  app/b\ntoken:app  put  app/junk\n",
  );
  assert.doesNotMatch((await app("kv changes app/")).out, /root|token/);
  assert.deepEqual(
    [(await reader("kv changes")).code, (await app("kv diff secret/ --since 2")).code],
    [14, 14],
  );
  assert.equal((await app(`kv get app/a --revision ${time}`)).out, "1");
  assert.equal((await app(`kv list app/ --keys-only --revision ${time}`)).out, "app/a\napp/b\n");
  assert.match(
    (await app("kv get app/a --revision 1d")).err,
    /before the dated history: the earliest time is 20/,
  );
  assert.match((await app("kv get app/a --revision 2999-01-01")).err, /in the future/);
  assert.match(
    (await reader(`kv revert app/ --to ${time} --yes`)).err,
    /may not write .*nothing was written/,
  );

  const backup = `${HOME}/after.backup`;
  await cluster.caucus("backup", backup);
  assert.match((await app(`kv revert app/ --to ${time} --yes`)).err, /reverted 3 keys/);
  assert.equal((await app("export --prefix app/")).out, exported);

  await app("kv delete --prefix app/");
  await cluster.caucus("kv", "compact", "now");
  assert.equal((await app(`kv revert app/ --to ${time} --yes`)).code, 13);
  writeFileSync(`${backup}.cut`, readFileSync(backup).subarray(0, -1));
  assert.match(
    (await app(`kv revert app/ --backup ${backup}.cut --yes`)).err,
    /backup fails at offset/,
  );
  assert.match((await app(`kv revert app/ --backup ${backup} --to now`)).err, /the backup ends at/);
  assert.equal((await app(`kv changes app/ --backup ${backup} --since ${time}`)).out, listed.out);
  assert.equal((await app(`kv diff app/ --backup ${backup}`)).out, "deleted  app/junk  1\n");
  assert.equal(
    (await app(`export --prefix app/ --backup ${backup} --revision ${time}`)).out,
    exported,
  );
  const revert = `kv revert app/ --backup ${backup} --to ${time} --yes`;
  assert.match((await elsewhere(revert)).err, /--other-cluster takes it/);
  await app(revert);
  await elsewhere(`${revert} --other-cluster`);
  for (const run of [app, elsewhere])
    assert.equal((await run("export --prefix app/")).out, exported);
});
