/** `revert` and `import` under Kubernetes' prefixes. e2e/programs has them with the real one. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { readKubernetesObject } from "../src/commands/undo/kubernetes-object.ts";
import { type Bench, contents, withBench } from "./revert-bench.ts";

const field = (number: number, ...parts: (string | Buffer)[]) => {
  const bytes = Buffer.concat(parts.map((part) => Buffer.from(part)));
  assert.ok(bytes.length < 128);
  return Buffer.concat([Buffer.of(8 * number + 2, bytes.length), bytes]);
};

/** An object in protobuf, whose owners are called like their uids. */
function builtIn(uid: string, ...owners: string[]) {
  const references = owners.map((owner) =>
    field(13, field(1, "Set"), field(3, owner), field(4, owner), Buffer.of(0x30, 1)),
  );
  const generation = Buffer.of(0x38, 0x81, 0x01);
  const metadata = field(1, field(3, "app"), field(5, uid), generation, ...references);
  return Buffer.concat([Buffer.from("k8s\0"), field(1, "type"), field(2, metadata, field(2, "x"))]);
}

const custom = (metadata: object) => JSON.stringify({ kind: "Custom", metadata });
const OWNED = {
  "/registry/sets/app/db": builtIn("db"),
  "/registry/secrets/app/key": builtIn("key", "db"),
  "/registry/x.io/customs/app/c": custom({ uid: "c", ownerReferences: [{ uid: "key" }] }),
};

/** Undefined deletes. Returns the last revision. */
async function write({ client }: Bench, keys: Record<string, Buffer | string | undefined>) {
  for (const [key, value] of Object.entries(keys))
    await (value === undefined ? client.delete(key) : client.write(key, value));
  return (await client.retention()).revision;
}

const doomedIn = (err: string) => err.match(/(?<=would delete )\/[^,]+/g) ?? [];

test("objects with owners, before or after, and encrypted ones are reverted only while the controllers are stopped", () =>
  withBench(async (bench) => {
    const { client, kv } = bench;
    const secret = "/registry/secrets/app/key";
    await write(bench, OWNED);
    for (const [past, present] of [
      [builtIn("key", "db"), undefined],
      [builtIn("key", "db"), builtIn("key")],
      [builtIn("key"), builtIn("key", "db")],
      [custom({ uid: "key", ownerReferences: [{ uid: "db" }] }), undefined],
      ["k8s:enc:aescbc:v1:key:…", undefined],
      [builtIn("key"), "k8s:enc:aescbc:v1:key:…"],
    ]) {
      const revert = `revert /registry/ --to ${await write(bench, { [secret]: past })} --yes`;
      const good = await contents(client);
      const latest = await write(bench, { [secret]: present });
      const [refused, dry] = [await kv(revert), await kv(`${revert} --dry-run`)];
      assert.deepEqual(
        [refused.code, dry.code, (await client.retention()).revision],
        [7, 0, latest],
      );
      for (const { err } of [refused, dry]) assert.match(err, /app\/key.*--controllers-stopped/);
      const { code, err } = await kv(`${revert} --controllers-stopped`);
      assert.deepEqual([code, doomedIn(err), await contents(client)], [0, [], good]);
    }
  }));

test("a plan without owners needs no flag, and reads no other objects", () =>
  withBench(async (bench) => {
    const maps = { "/registry/maps/app/a": builtIn("a"), "/registry/maps/app/b": builtIn("b") };
    const good = await write(bench, { ...OWNED, ...maps });
    await write(bench, {
      "/registry/maps/app/a": undefined,
      "/registry/maps/app/b": custom({ uid: "b" }),
    });
    const prefixes = new Set<string | null>();
    bench.before = (url) => prefixes.add(new URL(url, "http://a").searchParams.get("prefix"));
    assert.equal((await bench.kv(`revert /registry/maps/ --to ${good} --yes`)).code, 0);
    assert.ok(prefixes.has("/registry/maps/") && !prefixes.has("/registry/"));
  }));

test("objects that would lose their owner or their namespace are named, also outside the prefix", () =>
  withBench(async (bench) => {
    const doomedBy = async (line: string) => {
      const { code, err } = await bench.kv(`revert ${line} --yes`);
      assert.equal(code, 7, err);
      return doomedIn(err);
    };
    const [set = "", ...dependents] = Object.keys(OWNED);
    const earlier = await write(bench, { [set]: builtIn("earlier") });
    await write(bench, { "/registry/pods/app/lost": builtIn("lost", "long gone") });
    const whole = await write(bench, OWNED);
    for (const revision of [1, earlier])
      assert.deepEqual(await doomedBy(`/registry/sets/ --to ${revision}`), dependents);

    await write(bench, Object.fromEntries(Object.keys(OWNED).map((key) => [key, undefined])));
    assert.deepEqual(await doomedBy(`/registry/secrets/ --to ${whole}`), [dependents[0]]);
    assert.deepEqual(await doomedBy(`/registry/secrets/ /registry/sets/ --to ${whole}`), []);
    await write(bench, { "/registry/namespaces/app": custom({ deletionTimestamp: "2027" }) });
    assert.deepEqual(await doomedBy(`/registry/sets/ --to ${whole}`), [set]);
    const anyway = await bench.kv(
      `revert /registry/sets/ --to ${whole} --yes --controllers-stopped`,
    );
    assert.equal(anyway.code, 11);
    assert.match(anyway.err, /only delays.*reverted 1 key.*do not start the controllers/s);
  }));

test("a past in which the deletion had begun is refused, and a missing namespace is named", () =>
  withBench(async (bench) => {
    const key = "/registry/sets/app/db";
    const good = await write(bench, { [key]: builtIn("db") });
    const late = await write(bench, { [key]: custom({ uid: "db", deletionTimestamp: "2027" }) });
    await write(bench, { [key]: undefined });
    const refused = await bench.kv(`revert /registry/ --to ${late} --yes`);
    assert.deepEqual([refused.code, doomedIn(refused.err)], [7, [key]]);
    const { code, err } = await bench.kv(`revert /registry/ --to ${good} --yes`);
    assert.deepEqual([code, /the namespace (\w+) would not exist/.exec(err)?.[1]], [0, "app"]);
  }));

test("objects below another --etcd-prefix are recognized, and a resumed plan needs the flag again", () =>
  withBench(async (bench) => {
    const keys = { "/own/a/app/key": builtIn("key", "db"), "/own/b/app/db": builtIn("db") };
    const revert = `revert /own/ --to ${await write(bench, keys)} --yes`;
    await write(bench, { "/own/a/app/key": undefined, "/own/b/app/db": undefined });
    assert.equal((await bench.kv(revert)).code, 7);
    bench.before = (url) => url.includes("sequence=2") && "drop";
    assert.match((await bench.kv(`${revert} --controllers-stopped`)).err, /1 of 2 keys/);
    bench.before = () => {};
    assert.equal((await bench.kv(revert)).code, 7);
    assert.equal((await bench.kv(`${revert} --controllers-stopped`)).code, 0);
  }));

test("an import takes the same care, unless the cluster has no keys of Kubernetes", () =>
  withBench(async (bench) => {
    const { caucus, client, plans } = bench;
    const revisions = async () =>
      (await client.list("/registry/")).entries.map(({ modRevision }) => modRevision);
    await write(bench, OWNED);
    const [file, { out: lines }] = [join(dirname(plans), "objects.ndjson"), await caucus("export")];
    writeFileSync(file, lines);
    await caucus("kv delete --prefix /registry/");
    assert.equal((await caucus(`import ${file}`)).code, 0);
    assert.equal(new Set(await revisions()).size, 1);

    for (const source of [file, "-"]) {
      await caucus("kv delete --prefix /registry/");
      await write(bench, { "/registry/namespaces/app": custom({}) });
      const { code, err } = await caucus(`import ${source}`, lines);
      assert.deepEqual([code, (await revisions()).length], [7, 1], err);
      assert.equal((await caucus(`import ${source} --controllers-stopped`, lines)).code, 0);
      assert.equal(new Set(await revisions()).size, 4);
    }
  }));

test("a damaged object is unreadable, or read as another one, but stops nothing", () => {
  const whole = builtIn("key", "db");
  assert.deepEqual(readKubernetesObject(whole).owners, [{ kind: "Set", name: "db", uid: "db" }]);
  const at = fc.nat(whole.length - 1);
  fc.assert(
    fc.property(at, fc.nat(255), at, (changed, byte, cut) => {
      const damaged = Buffer.from(whole.with(changed, byte));
      assert.equal(typeof readKubernetesObject(damaged).uid, "string");
      // The envelope's last field has a length, so no cut leaves it whole.
      assert.equal(readKubernetesObject(whole.subarray(0, cut)).isReadable, false);
    }),
  );
});
