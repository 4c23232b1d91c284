/** The same calls on users and roles to Caucus and to the etcd that is installed. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { needs } from "@caucus/base/testing";
import { randomAuthRows, startSecuredMember } from "./auth-calls.ts";
import { startEtcdctl } from "./etcdctl.ts";
import { withLiveEtcd } from "./live-etcd.ts";
import { differences } from "./rows.ts";

const { skip } = needs("etcd", "etcdctl");

const SET_UP = [
  "user add root:secret",
  "role add root",
  "user grant-role root root",
  "auth enable",
];
/** They run as root, unless they name a user. What follows `<` is their input. */
const COMMANDS = `
  user add app:one|user add app:one|user add two --interactive=false<pw|user add three --new-user-password=pw
  user add machine --no-password|user add :pw|user list|user list -w=json|user get app|user get nobody
  role add rw|role add rw|role add reader|role add admin|role list|role list -w=json|role get rw|role get none
  role grant-permission rw readwrite /app/ --prefix|role grant-permission rw read one|role grant-permission rw write m n
  role grant-permission rw read x --from-key|role grant-permission rw write one|role grant-permission rw delete one
  role grant-permission none read a|role grant-permission reader read  --prefix|role get rw|role get reader
  role get rw -w=json|role grant-permission root readwrite / --prefix
  user grant-role app rw|user grant-role app rw|user grant-role app admin|user grant-role app none|user grant-role nobody rw
  user get app|user get app --detail|user get app -w=json|user get root
  --user=app:one user get app --detail|--user=app:one role get rw|--user=app:one role get reader|--user=app:one user get two
  --user=app:one user list|--user=app:one role list|--user=app:one role add more|--user=app:one user passwd app --interactive=false<x
  --user=app:one put /app/a 1|--user=app:one put /other 1|--user=app:one get /app/ --prefix|--user=app:one get one
  --user=app:wrong get /app/a|--user=nobody:one get /app/a|--user=two:pw get a|--user=three:pw get a
  user passwd app --interactive=false<other|user passwd nobody --interactive=false<other
  --user=app:one get /app/a|--user=app:other get /app/a
  role revoke-permission rw one|role revoke-permission rw one|role revoke-permission rw m n|role revoke-permission rw /app/
  role revoke-permission rw x --from-key|role revoke-permission reader  --prefix|role revoke-permission none a|role get rw
  user revoke-role app admin|user revoke-role app admin|user revoke-role nobody rw|user revoke-role root root
  role delete rw|role delete rw|role delete root|user get app|--user=app:other get /app/a
  user delete app|user delete app|user delete root|--user=app:other get /app/a|user list|role list|auth enable`
  .trim()
  .split(/\s*[|\n]\s*/);

async function transcript(url: string, first: string, others: string): Promise<string[]> {
  const lines: string[] = [];
  for (const command of [...SET_UP, ...COMMANDS]) {
    const [words = "", input] = command.split("<");
    const flags =
      SET_UP.length > lines.length
        ? first
        : `${others}${words.startsWith("--user") ? "" : "--user=root:secret "}`;
    await using running = startEtcdctl(url, flags + words);
    if (input !== undefined) running.type(`${input}\n`);
    lines.push(`${command}: ${(await running.ended()).replace(/"header":{.*?}/, "")}`);
  }
  return lines;
}

test("E12: etcdctl's commands on users and roles print and exit as with etcd", {
  skip,
}, async (t) => {
  await using member = await startSecuredMember();
  const folder = mkdtempSync(join(tmpdir(), "caucus-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const [ca, cert, key] = (["ca", "cert", "key"] as const).map((name) => {
    writeFileSync(join(folder, name), member.root[name] ?? "");
    return join(folder, name);
  });
  const asRoot = `--cacert=${ca} --cert=${cert} --key=${key} `;
  assert.deepEqual(
    await transcript(`https://127.0.0.1:${member.port}`, asRoot, `--cacert=${ca} `),
    await withLiveEtcd((_player, port) => transcript(`127.0.0.1:${port}`, "", "")),
  );
});

test("E12: 4,000 random calls are allowed and refused as in etcd", { skip }, async () => {
  for (const [seed, transport] of [
    [2, "grpc"],
    [3, "gateway"],
  ] as const) {
    const rows = await randomAuthRows(seed, 2_000);
    await using member = await startSecuredMember();
    assert.deepEqual(
      (await differences(member.player(transport), rows)).slice(0, 10),
      [],
      `seed ${seed}`,
    );
  }
});
