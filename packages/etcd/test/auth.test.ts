import assert from "node:assert/strict";
import crypto, { type ScryptOptions } from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { encodeUtf8 } from "@caucus/base";
import { emptyRole } from "../src/services/auth/roles.ts";
import { EtcdSource } from "../src/source/etcd-source.ts";
import { startSecuredMember } from "./auth-calls.ts";
import { differences, Player, readBlocks } from "./rows.ts";

test("E12: random calls on users, roles and keys get the answers of etcd", async (t) => {
  // These calls hash dozens of passwords. passwords.test.ts does that at the real cost.
  const { scrypt } = crypto;
  const cheaply = (
    password: string,
    salt: string,
    bytes: number,
    cost: ScryptOptions,
    done: () => void,
  ) => scrypt(password, salt, bytes, { ...cost, N: 16 }, done);
  t.after(() => {
    crypto.scrypt = scrypt;
    syncBuiltinESMExports();
  });
  Object.assign(crypto, { scrypt: cheaply });
  syncBuiltinESMExports();
  await using member = await startSecuredMember();
  const [[, rows = []] = []] = readBlocks("auth-rows.txt");
  assert.ok(rows.length > 300);
  assert.deepEqual((await differences(member.player("gateway"), rows)).slice(0, 10), []);
});

test("E12: both sides show what the other has made, and etcd's calls keep what they can't express", async () => {
  await using member = await startSecuredMember();
  const { access } = member.node;
  const player = new Player(member.connect("grpc", { tls: member.root }));
  const grant = (key: string, ...verbs: string[]) => ({
    verbs,
    from: encodeUtf8(key),
    to: encodeUtf8("z"),
  });
  const grants = [
    grant("a", "read", "lock"),
    grant("b", "write"),
    grant("c", "discover"),
    grant("d", "write", "delete"),
  ];
  const limits = { ...emptyRole("").limits, streams: 5 };
  const role = { ...emptyRole("mixed"), grants, rights: ["metrics"], limits };
  const user = { kind: "user", name: "token:ci", roles: ["mixed", "reader"], isDisabled: true };
  for (const record of [role, user])
    await access.writeAsMember({ kind: "put-auth-record", record } as never);
  const says = async (call: string, answer: RegExp) =>
    assert.match(await player.play(call), answer);

  await says("UserList", /users\[token:ci\]/);
  await says("UserGet name=token:ci", /roles\[caucus.reader mixed\]/);
  await says("UserDelete name=token:ci", /^\(9\) .*disabled/);
  await access.writeAsMember({
    kind: "put-auth-record",
    record: { ...user, name: "user:ann" },
  } as never);
  await says("UserDelete name=ann", /^\(9\) .*disabled/);
  await says("UserAdd name=ann", /already exists/);
  await says("RoleGet role=mixed", /perm\[key=a range_end=z key=d permType=WRITE range_end=z\]/);
  await says("RoleRevokePermission role=mixed key=b range_end=z", /not granted/);
  for (const key of "abc")
    await says(`RoleGrantPermission name=mixed perm( key=${key} range_end=z )`, /^#/);
  for (const key of "abcd")
    await says(`RoleRevokePermission role=mixed key=${key} range_end=z`, /^#/);
  const left = access.read("role", "mixed");
  assert.deepEqual(
    left?.grants.map(({ verbs }) => verbs),
    [["lock"], ["write"], ["discover"]],
  );
  assert.deepEqual([left?.rights, left?.limits], [role.rights, limits]);

  await player.play("UserAdd name=app options( no_password ); RoleAdd name=admin");
  await player.play("UserGrantRole user=app role=admin; UserGrantRole user=app role=root");
  assert.deepEqual(access.read("user", "user:app")?.roles, ["etcd.admin", "admin"]);
  await says("RoleGrantPermission name=caucus.reader perm( key=a )", /built in/);
  await says("RoleGrantPermission name=admin perm( key=b range_end=a )", /invalid auth management/);
  await says("RoleAdd name=a/b", /^#/);
  await says(`RoleAdd name=${"a".repeat(257)}`, /^\(3\) .*256/);
  await says("AuthDisable", /^\(9\) .*--secret-file/);
});

test("E12: a role is taken from more users than one entry changes", async () => {
  await using member = await startSecuredMember();
  const { access } = member.node;
  const put = (record: object) =>
    access.writeAsMember({ kind: "put-auth-record", record } as never);
  await put(emptyRole("all"));
  const user = (at: number) => ({
    kind: "user",
    name: `user:${at}`,
    roles: ["all"],
    isDisabled: false,
  });
  await Promise.all(Array.from({ length: 1_030 }, (_, at) => put(user(at))));
  await new Player(member.connect("grpc", { tls: member.root })).play("RoleDelete role=all");
  assert.deepEqual(
    new Set(access.list("user", "", 2_000).map(({ roles }) => roles.length)),
    new Set([0]),
  );
  assert.equal(access.read("role", "all"), undefined);
});

test("an import reads roles and users as root, and names them as left behind otherwise", async () => {
  await using member = await startSecuredMember();
  await new Player(member.connect("grpc", { tls: member.root })).play(
    "UserAdd name=app password=p; RoleAdd name=reader; UserGrantRole user=app role=reader; RoleGrantPermission name=reader perm( key=a )",
  );
  const rightsAs = async (tls: typeof member.root, user?: { name: string; password: string }) => {
    const url = `https://127.0.0.1:${member.port}`;
    const source = new EtcdSource({
      url,
      tls,
      user,
      timeoutMs: 30_000,
      signal: new AbortController().signal,
    });
    return source.rights().finally(() => source.close());
  };
  const { records } = await rightsAs(member.root);
  assert.deepEqual(
    records.map(({ name }) => name),
    ["etcd-users", "etcd.reader", "etcd-leases", "user:app"],
  );
  assert.deepEqual(records[3], {
    kind: "user",
    name: "user:app",
    roles: ["etcd.reader"],
    isDisabled: false,
    password: undefined,
  });
  const { leftBehind } = await rightsAs({ ca: member.root.ca }, { name: "app", password: "p" });
  assert.match(leftBehind.join(), /only root/);
});
