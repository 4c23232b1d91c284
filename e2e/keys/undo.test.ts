/** Finding a mistake and undoing it, in a cluster with a secret and an agent. */
import assert from "node:assert/strict";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, clusterView, RegistryCluster, runCommand } from "@caucus/cli/testing";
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

async function startAlone(t: TestContext) {
  const cluster = await RegistryCluster.start();
  t.after(() => cluster[Symbol.asyncDispose]());
  const { apiAddress } = cluster.members.node(1);
  await eventually("the state level has risen", async () =>
    assert.equal((await clusterView(cluster.members.node(1))).state_level, KNOWN_STATE_LEVEL),
  );
  const HOME = dirname(cluster.members.secretFile);
  const caucus = (line: string) =>
    runCommand([...line.split(" "), "--timeout-ms=30000"], {
      environment: { HOME, CAUCUS_ENDPOINT: apiAddress },
    });
  const consul = async (path: string, body = "") =>
    JSON.parse(
      await (await fetch(`http://${apiAddress}/v1/${path}`, { method: "PUT", body })).text(),
    );
  const revision = async () => JSON.parse((await caucus("kv retention --json")).out).revision;
  return { caucus, consul, HOME, revision };
}

test("a plan is resumed from its own backup only, and names what has changed since", async (t) => {
  const { caucus, HOME } = await startAlone(t);
  const [latest, first] = [`${HOME}/latest.backup`, `${HOME}/first.backup`];
  const fill = async (value: string) => {
    for (const key of ["a", "b"]) await caucus(`kv put app/${key} ${value}`);
    await caucus(`backup ${latest}`);
    await caucus("kv delete --prefix app/");
  };
  const revert = (file: string) => caucus(`kv revert app/ --backup ${file} --one-by-one --yes`);
  await fill("old");
  copyFileSync(latest, first);
  await caucus("auth quota set app/ --keys-max 1");
  assert.match((await revert(latest)).err, /raise that quota until it is done \(1 of 2 keys/);
  await caucus("auth quota delete app/");
  await fill("new");

  const refused = await revert(latest);
  assert.deepEqual([refused.code, (await caucus("export")).out], [7, ""]);
  assert.match(refused.err, /it names another backup/);
  const { code, out } = await revert(first);
  assert.deepEqual([code, out.match(/\S+(?= {2}it has changed)/g)], [11, ["app/a"]]);
  assert.equal((await caucus("export")).out, '{"key":"app/b","value":"old"}\n');

  const { TMPDIR } = process.env;
  t.after(() =>
    TMPDIR === undefined ? delete process.env["TMPDIR"] : Object.assign(process.env, { TMPDIR }),
  );
  process.env["TMPDIR"] = first;
  assert.match((await revert(first)).err, /TMPDIR can't be written.*set that variable/);
});

test("a value that a session held comes back if it would have outlasted the session, and is no lock", async (t) => {
  const { caucus, consul, revision } = await startAlone(t);
  await eventually("the node is registered", () =>
    consul("catalog/register", '{"Node":"n","Address":"192.0.2.1"}'),
  );
  const open = async (Behavior: string) =>
    (await consul("session/create", JSON.stringify({ Node: "n", NodeChecks: [], Behavior }))).ID;
  const [releasing, deleting] = [await open("release"), await open("delete")];
  for (const key of ["back", "taken", "released"])
    await consul(`kv/${key}?acquire=${releasing}`, "1");
  await consul(`kv/lock?acquire=${releasing}&flags=3304740253564472344`, "1");
  await consul(`kv/passing?acquire=${deleting}`, "1");
  const good = await revision();
  for (const key of ["back", "taken", "lock", "passing"]) await caucus(`kv delete ${key}`);
  await consul(`kv/taken?acquire=${deleting}`, "2");
  await consul(`kv/released?release=${releasing}`, "1");

  const { code, out } = await caucus(`kv revert --all --to ${good} --yes`);
  assert.deepEqual(
    [
      code,
      out.match(/^\w+ +\w+/gm)?.map((line) => line.replace(/ +/, " ")),
      out.match(/\w+(?= {2}.*permanent)/g)?.at(-1),
    ],
    [11, ["create back", "leave lock", "leave passing", "leave taken"], "taken"],
  );
  assert.equal((await caucus("kv get back")).out, "1");
});

test("retention says when the history begins, and that Kubernetes has compacted it", async (t) => {
  const { caucus, revision } = await startAlone(t);
  await caucus("kv put a 1");
  const compacted = await revision();
  await caucus(`kv put compact_rev_key ${compacted}`);
  assert.doesNotMatch((await caucus("kv retention")).out, /Kubernetes/);
  await caucus(`kv compact ${compacted}`);
  assert.match(
    (await caucus("kv retention")).out,
    new RegExp(`begins at 20.*, with revision ${compacted}\nKubernetes has compacted`),
  );
});

test("each printed time leads back to its revision, or names those that share it, also in a backup", async (t) => {
  const { caucus, consul, HOME } = await startAlone(t);
  for (const round of [1, 2, 3])
    await Promise.all(Array.from({ length: round ** 2 }, (_, n) => consul(`kv/${n}`, `${round}`)));
  await caucus(`backup ${HOME}/backup`);
  const { err, out } = await caucus("kv changes");
  const lines = out
    .trim()
    .split("\n")
    .map((line) => line.split("  "));
  assert.equal(
    err,
    `the dated history begins at ${lines[0]?.[1]}, with revision ${lines[0]?.[0]}\n`,
  );
  for (const [at, [, time]] of lines.entries()) {
    const source = at === lines.length - 1 ? ` --backup ${HOME}/backup` : "";
    const said = (await caucus(`kv revert --all --to ${time} --dry-run${source}`)).err;
    const sharing = lines.filter((line) => line[1] === time).map(([revision]) => revision);
    assert.ok(said.includes(`back to revision ${sharing.at(-1)} (${time})`), said);
    assert.equal(
      said.includes(`revisions ${sharing[0]} to ${sharing.at(-1)} share`),
      sharing.length > 1,
    );
  }
});
