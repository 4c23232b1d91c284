/** `revert` and `import` under Kubernetes' prefixes. e2e/programs has them with the real one. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { deflateRawSync } from "node:zlib";
import * as fc from "fast-check";
import { readKubernetesObject } from "../src/commands/undo/kubernetes-object.ts";
import { type Bench, contents, withBench } from "./revert-bench.ts";

const field = (number: number, ...parts: (string | Buffer)[]) => {
  const bytes = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const length = bytes.length < 128 ? [bytes.length] : [bytes.length | 128, bytes.length >> 7];
  return Buffer.concat([Buffer.of(8 * number + 2, ...length), bytes]);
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

const stored = (metadata: Buffer[], ...rest: Buffer[]) =>
  Buffer.concat([Buffer.from("k8s\0"), field(2, field(1, ...metadata), ...rest)]);
const claim = (uid: string, volume: string, ...more: Buffer[]) =>
  stored(
    [field(3, "app"), field(5, uid), field(14, "pvc-protection"), ...more],
    field(2, field(3, volume)),
  );
/** Its claim is called like its uid. */
const volume = (uid: string, policy = "Delete") =>
  stored(
    [field(5, `of-${uid}`), field(14, "pv-protection")],
    field(2, field(4, field(2, "app"), field(3, uid), field(4, uid)), field(5, policy)),
  );
const TERMINATING = field(9, "");
const CLAIMS = "/registry/persistentvolumeclaims/app/";
const VOLUMES = "/registry/persistentvolumes/";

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
      const { code, err } = await kv(`${revert} --controllers-stopped --encryption-checked`);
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

for (const root of ["/registry/", "/clusters/a.example.com/"])
  test(`below ${root}, a newer claim is deleted only with its own flag, and --only-missing spares it`, () =>
    withBench(async (bench) => {
      const { client, kv } = bench;
      const claims = `${root}persistentvolumeclaims/app/`;
      const good = await write(bench, {
        [`${claims}old`]: claim("old", "gone"),
        [`${claims}held`]: claim("held", ""),
        [`${claims}resized`]: claim("resized", ""),
      });
      await write(bench, {
        [`${claims}old`]: undefined,
        [`${claims}held`]: claim("held", "", TERMINATING),
        [`${claims}resized`]: claim("resized", "", field(1, "x")),
        [`${claims}new`]: claim("new", "disk"),
        [`${root}persistentvolumes/disk`]: volume("new"),
      });
      const [revert, before] = [`revert ${claims} --to ${good} --yes`, await contents(client)];
      const refused = await kv(`${revert} --controllers-stopped`);
      assert.deepEqual([refused.code, await contents(client)], [7, before]);
      assert.match(refused.err, /destroy the data of the volume disk.*at stake: disk\..*Retain/s);

      const { code, err, out } = await kv(`${revert} --only-missing`);
      const actions = out.match(/^\w+/gm);
      assert.deepEqual([code, actions], [0, ["overwrite", "create", "leave"]], err);
      assert.match(err, /its volume gone would not exist.*to undo this/s);
      assert.ok((await client.get(`${claims}new`)) !== undefined);

      const forced = await kv(`${revert} --destroy-objects`);
      assert.deepEqual([forced.code, await client.get(`${claims}new`)], [0, undefined]);
      assert.doesNotMatch(forced.err, /to undo this/);
    }));

test("each way to end an object with effects outside the store is refused, and nothing else is", () =>
  withBench(async (bench) => {
    const definition = "apiextensions.k8s.io/customresourcedefinitions/notes.x.io";
    const note = (finalizers: string[]) =>
      JSON.stringify({ apiVersion: "x.io/v1", metadata: { uid: "n", finalizers } });
    const sealed = "k8s:enc:aescbc:v1:key:…";
    const owned = claim("data", "", field(13, field(4, "db")));
    await write(bench, { [`${CLAIMS}data`]: owned, "/registry/sets/app/db": builtIn("db") });
    for (const [key, past, present, expected] of [
      [`${CLAIMS}a`, claim("1", "x"), claim("2", "y"), /another uid.*at stake: y\./s],
      [`${CLAIMS}a`, claim("1", "x", TERMINATING), claim("1", "x"), /makes Kubernetes delete/],
      [`${CLAIMS}a`, `${sealed}1`, sealed, /may have finalizers/],
      [`${CLAIMS}a`, undefined, claim("1", "x", TERMINATING), undefined],
      [`${CLAIMS}a`, claim("1", ""), claim("1", "x"), undefined],
      [`${VOLUMES}v`, volume("lost"), undefined, /destroy the data of the volume v/],
      [`${VOLUMES}v`, volume("lost"), volume("lost", "Retain"), /destroy the data/],
      [`${VOLUMES}v`, undefined, volume("data"), /at stake: v\./],
      [`${VOLUMES}v`, volume("lost", "Retain"), undefined, undefined],
      [`${VOLUMES}w`, volume("data"), undefined, undefined],
      ["/registry/namespaces/new", undefined, custom({ uid: "n" }), /is a namespace/],
      ["/registry/maps/namespaces/new", undefined, builtIn("m"), undefined],
      ["/registry/secrets/app/s", undefined, sealed, undefined],
      [`/registry/${definition}`, undefined, custom({ uid: "d" }), /defines a resource/],
      ["/clusters/a/x.io/notes/n", undefined, note(["x.io/bucket"]), /\(x.io\/bucket\)/],
      ["/registry/x.io/namespaces/n", undefined, note([]), undefined],
      ["/copies/notes/n", undefined, note(["x.io/bucket"]), undefined],
      ["/registry/sets/app/db", undefined, builtIn("db"), /makes Kubernetes delete.*stake: w\./s],
    ] as const) {
      await write(bench, { [key]: "" });
      const good = await write(bench, { [key]: past });
      await write(bench, { [key]: present });
      const { code, err } = await bench.kv(
        `revert ${key} --exact --to ${good} --yes --controllers-stopped`,
      );
      assert.equal(code, expected ? 7 : 0, `${key}: ${err}`);
      assert.match(err, expected ?? /to undo this/);
    }
  }));

/** As an API server with --storage-compression-config stores an object. */
function framed(object: Buffer | string, algorithm = 1) {
  const { length } = object;
  const varint = Buffer.from(length < 128 ? [length] : [length | 128, (length >> 7) & 127]);
  const rest = algorithm === 1 ? [varint, deflateRawSync(object)] : [object];
  const parts = ["\0k8s", Buffer.of(algorithm, 0, 0, 0, 0), ...rest];
  return Buffer.concat(parts.map((part) => Buffer.from(part)));
}

test("a compressed object is judged like a plain one, and any unknown format is opaque", () =>
  withBench(async (bench) => {
    const [bound, own] = [claim("1", "disk"), "/own/persistentvolumeclaims/app/a"];
    const note = JSON.stringify({ metadata: { uid: "n", finalizers: ["x.io/bucket"] } });
    const cbor = (text: string) => Buffer.from(`\xd9\xd9\xf7${text}`, "latin1");
    const opaque = /can't be read, and may have finalizers/;
    for (const [key, past, present, expected] of [
      [`${CLAIMS}a`, undefined, framed(bound), /at stake: disk\./],
      [`${CLAIMS}a`, undefined, framed(bound, 0), /at stake: disk\./],
      [`${CLAIMS}a`, bound, framed(claim("1", "disk", field(1, "x".repeat(200)))), undefined],
      ["/registry/maps/app/a", undefined, framed(builtIn("a")), undefined],
      ["/own/x.io/notes/n", undefined, framed(note), /\(x.io\/bucket\)/],
      [`${CLAIMS}a`, undefined, framed(bound, 2), opaque],
      [`${CLAIMS}a`, undefined, framed(bound).subarray(0, -3), opaque],
      [
        `${CLAIMS}a`,
        undefined,
        framed(JSON.stringify({ metadata: {}, spec: "x".repeat(3e6) })),
        opaque,
      ],
      [`${CLAIMS}a`, undefined, "\0k8s", opaque],
      [`${CLAIMS}a`, undefined, "kind: PersistentVolumeClaim\n", opaque],
      [`${CLAIMS}a`, undefined, bound.subarray(0, -3), opaque],
      [own, cbor("old"), cbor("new"), opaque],
      ["/registry/other/app/a", undefined, '{"is":"no object"}', undefined],
    ] as const) {
      await write(bench, { [key]: "" });
      const good = await write(bench, { [key]: past });
      await write(bench, { [key]: present });
      const { code, err } = await bench.kv(
        `revert ${key} --exact --to ${good} --yes --controllers-stopped`,
      );
      assert.equal(code, expected ? 7 : 0, `${key}: ${err}`);
      assert.match(err, expected ?? /to undo this/);
    }
  }));

test("a resumed plan keeps its kind, and offers no undo after an earlier run has ended a claim", async () => {
  for (const isOf070 of [false, true])
    await withBench(async (bench) => {
      const good = await write(bench, { "/registry/x/app/a": builtIn("a") });
      await write(bench, { "/registry/x/app/a": undefined, [`${CLAIMS}new`]: claim("new", "") });
      const revert = `revert /registry/ --to ${good} --yes`;
      bench.before = (url) => url.includes("sequence=2") && "drop";
      assert.match((await bench.kv(`${revert} --destroy-objects`)).err, /1 of 2 keys/);
      bench.before = () => {};
      const file = join(bench.plans, `${readdirSync(bench.plans)[0]}`, "state.json");
      if (isOf070)
        writeFileSync(file, `${readFileSync(file)}`.replace(/,"is(OnlyM|Irrev)\w+":\w+/g, ""));
      assert.match((await bench.kv(`${revert} --only-missing`)).err, /without --only-missing/);
      const { code, err } = await bench.kv(revert);
      assert.deepEqual([code, /to undo this/.test(err)], [0, false], err);
    });
});

test("the account of a Secret with a token counts as its owner", () =>
  withBench(async (bench) => {
    const [secret, account] = ["/registry/secrets/app/t", "/registry/serviceaccounts/app/bot"];
    const annotations = Object.entries({ name: "bot", uid: "1" }).map(([name, value]) =>
      field(12, field(1, `kubernetes.io/service-account.${name}`), field(2, value)),
    );
    const type = field(3, "kubernetes.io/service-account-token");
    const token = stored([field(3, "app"), field(5, "t"), ...annotations], type);
    const good = await write(bench, { [secret]: token, [account]: builtIn("1") });
    await write(bench, { [secret]: undefined, [account]: builtIn("2") });
    const alone = await bench.kv(`revert ${secret} --to ${good} --yes`);
    assert.deepEqual([alone.code, doomedIn(alone.err)], [7, [secret]]);
    const both = `revert ${secret} ${account} --to ${good} --yes`;
    const { code, err } = await bench.kv(both);
    assert.deepEqual([code, doomedIn(err)], [7, []]);
    assert.equal((await bench.kv(`${both} --controllers-stopped`)).code, 0);
  }));

test("encryption keys that only the old values of a resource use must be confirmed", () =>
  withBench(async (bench) => {
    const sealed = (key: string) => `k8s:enc:aescbc:v1:${key}:…`;
    await write(bench, {
      "/registry/secrets/other/b": sealed("new"),
      "/registry/configmaps/app/b": sealed("old"),
    });
    for (const [past, expected] of [
      [sealed("old"), "encryption key aescbc:v1:old"],
      [builtIn("a"), "provider identity"],
      [sealed("new"), undefined],
    ] as const) {
      const good = await write(bench, { "/registry/secrets/app/a": past });
      await write(bench, { "/registry/secrets/app/a": undefined });
      const { err } = await bench.kv(`revert /registry/secrets/app/ --to ${good} --dry-run`);
      assert.equal(/encryption key [\w:]+|provider identity/.exec(err)?.[0], expected);
      const { out } = await bench.caucus(
        `export --prefix /registry/secrets/app/ --revision ${good}`,
      );
      const file = join(dirname(bench.plans), "old.ndjson");
      writeFileSync(file, out);
      const revert = `kv revert /registry/secrets/app/ --to ${good} --yes`;
      for (const line of [revert, `import ${file}`, "import -"]) {
        const run = (more = "") => bench.caucus(`${line} --controllers-stopped${more}`, out);
        if (expected !== undefined) {
          const refused = await run();
          assert.match(`${refused.code} ${refused.err}`, /^7 .*--encryption-checked/s, line);
          assert.equal(await bench.client.get("/registry/secrets/app/a"), undefined);
        }
        assert.equal((await run(expected && " --encryption-checked")).code, 0, line);
        await bench.client.delete("/registry/secrets/app/a");
      }
    }
  }));

test("namespaces are found below a prefix of several parts, and not in the cluster beside it", () =>
  withBench(async (bench) => {
    for (const root of ["/clusters/", "/registry/"]) {
      const keys = ["a", "b"].map((name) => `${root}${name}/services/specs/app/s`);
      await write(bench, {
        [`${root}a/namespaces/app`]: stored([TERMINATING]),
        [`${root}b/namespaces/app`]: stored([]),
      });
      for (const [at, key] of keys.entries()) {
        const good = await write(bench, { [key]: builtIn("s") });
        await write(bench, { [key]: undefined });
        const { code, err } = await bench.kv(`revert ${key} --to ${good} --yes`);
        assert.deepEqual([code, /would not exist/.test(err)], [at === 0 ? 7 : 0, false], err);
      }
    }
  }));

test("an import replaces a claim, or adds a volume without one, only with the flag, also from a pipe", () =>
  withBench(async (bench) => {
    const { caucus, plans } = bench;
    const file = join(dirname(plans), "objects.ndjson");
    const [claimKey, volumeKey] = [`${CLAIMS}a`, `${VOLUMES}v`];
    await write(bench, { [claimKey]: claim("a", "v"), [volumeKey]: volume("a") });
    const { out: lines } = await caucus("export");
    writeFileSync(file, lines);
    for (const source of [file, "-"])
      for (const [present, more, expected] of [
        [claim("b", "w"), "overwrite", /volume w/],
        [claim("b", "w"), "keep", /data of the volume v/],
        [claim("b", "w"), "overwrite --destroy-objects", undefined],
        [undefined, "refuse", undefined],
      ] as const) {
        await write(bench, { "/registry/namespaces/app": custom({}), [volumeKey]: undefined });
        await write(bench, { [claimKey]: present });
        const line = `import ${source} --controllers-stopped --existing ${more}`;
        const { code, err } = await caucus(line, lines);
        assert.equal(code, expected ? 7 : 0, `${line}: ${err}`);
        assert.match(err, expected ?? /^/);
      }
  }));

test("a damaged object is unreadable, or read as another one, but stops nothing", async () => {
  const whole = builtIn("key", "db");
  assert.deepEqual(readKubernetesObject(whole).owners, [{ kind: "Set", name: "db", uid: "db" }]);
  const at = fc.nat(whole.length - 1);
  await fc.assert(
    fc.property(at, fc.nat(255), at, (changed, byte, cut) => {
      const damaged = Buffer.from(whole.with(changed, byte));
      assert.equal(typeof readKubernetesObject(damaged).uid, "string");
      // The envelope's last field has a length, so no cut leaves it whole.
      assert.equal(readKubernetesObject(whole.subarray(0, cut)).isReadable, false);
    }),
  );
});
