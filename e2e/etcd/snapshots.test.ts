/** `caucus import FILE`, with snapshots that fixtures/record.sh has taken of real etcds. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { createSeededRng } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { startNode } from "@caucus/cli";
import { runCommand, scratchFolder, startCaucus } from "@caucus/cli/testing";
import { createSecret, rootCredentials } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { ALL, base64, freeAddress, must, startServing } from "./moving.ts";

const SAMPLES = join(import.meta.dirname, "./fixtures");
const VERSIONS = ["3.4.23", "3.5.30"];
const HASH_BYTES = 32;
const UNVERIFIED = "--accept-losses=unverified";

const sampleOf = (version: string): Buffer =>
  gunzipSync(readFileSync(join(SAMPLES, `${version}.db.gz`)));

for (const version of VERSIONS) {
  test(`N182: a snapshot of etcd ${version} gives a guarded copy with its keys, leases and passwords`, async (t) => {
    const directory = join(scratchFolder(t), "data");
    const file = join(SAMPLES, `${version}.db.gz`);
    const { code, err, out } = await runCommand(["import", file, "--data-dir", directory]);
    assert.deepEqual([code, err], [0, ""]);
    assert.match(out, /keys +43\nleases +1\n.*roles +1\nusers +2\n.*--secret-file SECRET/s);
    const etcd = await freeAddress();
    const node = [
      "node",
      "--id=1",
      `--data-dir=${directory}`,
      `--listen=${await freeAddress()}`,
      `--etcd-addr=${etcd}`,
    ];
    await using unguarded = startCaucus(node);
    assert.equal((await unguarded.ended).code, 2);
    assert.match(unguarded.printed(), /add --secret-file secret, or add --insecure/);
    {
      await using _open = startCaucus([...node, "--insecure"]);
      const { kvs } = await eventually("it serves", () => must(etcd, "kv/range", ALL));
      // JSON's numbers would round the id of the lease.
      const told = readFileSync(join(SAMPLES, `${version}.json`), "utf8").replace(
        /:(\d+)/g,
        ':"$1"',
      );
      assert.deepEqual(kvs, JSON.parse(told).kvs);
    }
    const secret = createSecret();
    await using guarded = await startServing({ dataDirectories: [directory], secret });
    const { ca } = await rootCredentials([secret]);
    const ask = async (path: string, json: object, authorization = "") => {
      const options = { ca, json, headers: authorization ? { authorization } : {} };
      return JSON.parse((await requestHttps(`https://${guarded.etcd}/v3/${path}`, options)).text);
    };
    const wrong = await ask("auth/authenticate", { name: "system:app", password: "password" });
    assert.match(wrong.message, /invalid user ID or password/);
    const { token } = await ask("auth/authenticate", { name: "system:app", password: "pässword" });
    const [{ lease: ID }] = (await ask("kv/range", { key: base64("/app/leased") }, token)).kvs;
    assert.equal((await ask("lease/keepalive", { ID }, token)).result.TTL, "600");
    assert.equal((await ask("lease/timetolive", { ID, keys: true }, token)).keys.length, 2);
    assert.match(
      (await ask("kv/range", { key: base64("/other") }, token)).message,
      /permission denied/,
    );

    const { cluster } = guarded;
    const asRoot = [
      `--endpoint=${cluster.node(1).apiAddress}`,
      `--secret-file=${cluster.secretFile}`,
    ];
    const { out: found } = await runCommand(["doctor", ...asRoot]);
    assert.match(
      found,
      /clients +node 1: user:system:app at 127.0.0.1 was refused once .* \(etcd KV\/Range\): no role allows it: team:rw/,
      "H184",
    );
    assert.match(found, /a client at 127.0.0.1 .*its name or password is wrong/);
    assert.doesNotMatch(found, /\/other/);
    assert.match((await runCommand(["auth", "settings", ...asRoot])).out, /etcd-users +on/);
    await runCommand(["auth", "settings", "--etcd-users=off", ...asRoot]);
    assert.match((await ask("lease/timetolive", { ID }, token)).message, /permission denied/);
  });
}

// This sample is of an etcd after `etcdutl snapshot restore --bump-revision 1000000000 --mark-compacted`.
test("a snapshot of an etcd whose revision was bumped keeps its keys, and its revision never falls", async (t) => {
  const directory = join(scratchFolder(t), "data");
  const { code, err } = await runCommand([
    "import",
    join(SAMPLES, "3.6.6-bumped.db.gz"),
    "--data-dir",
    directory,
  ]);
  assert.deepEqual([code, err], [0, ""]);
  const etcdAddr = await freeAddress();
  await using copy = await startNode({ dataDir: directory, etcdAddr, insecure: true });
  await copy.ready();
  const { header, kvs = [] } = await must(etcdAddr, "kv/range", ALL);
  assert.deepEqual(
    kvs.flatMap(({ key, value }) => [key, value]),
    [..."a1b2c3"].map(base64),
  );
  assert.ok(Number(header.revision) > 1_000_000_002);
});

test("keys whose lease the file lacks stay without one, and are listed", async (t) => {
  const whole = sampleOf("3.4.23").subarray(0, -HASH_BYTES).toString("latin1");
  // Under another name, the bucket of the leases is not found.
  const stdin = Buffer.from(whole.replace(/lease(?!d)/g, "least"), "latin1");
  const { err, out } = await runCommand(
    ["import", "-", "--data-dir", join(scratchFolder(t), "data"), UNVERIFIED],
    { stdin },
  );
  assert.match(out, /keys +43\nleases +0\n/);
  assert.match(err, /lacks the lease of 2 of its keys.*: "\/app\/leased", "\/app\/lock\/\w+"\n/);
});

test("E19: a member's directory may lack writes, a pipe is read, and a dry run writes nothing", async (t) => {
  const [folder, whole] = [scratchFolder(t), sampleOf("3.4.23")];
  mkdirSync(join(folder, "member/snap"), { recursive: true });
  writeFileSync(join(folder, "member/snap/db"), whole.subarray(0, -HASH_BYTES));
  const target = ["--data-dir", join(folder, "data")];
  for (const more of [[], ["--dry-run"]]) {
    const { code, err, out } = await runCommand(["import", folder, ...target, ...more]);
    assert.match(`${code} ${err}`, /^11 .*unverified: .* log may be ahead.*losses unverified\n$/s);
    assert.doesNotMatch(out, /fits|has the same keys/);
  }
  const accepted = await runCommand(["import", folder, `--data-dir=${folder}/kept`, UNVERIFIED]);
  assert.match(accepted.out, /keys +43\n.*LOSS ACCEPTED, unverified: .*caucus node/s);
  assert.doesNotMatch(accepted.out, /has the same keys/);
  const ofPipe = await runCommand(["import", "-", ...target, "--dry-run", "--json"], {
    stdin: whole,
  });
  assert.deepEqual([JSON.parse(ofPipe.out).keys, ofPipe.err], [43, ""]);
  assert.ok(accepted.out.includes(JSON.parse(ofPipe.out).digest));
  assert.ok(!existsSync(join(folder, "data")));
  assert.match(
    (await runCommand(["import", join(folder, "member/snap/db")])).err,
    /needs --data-dir/,
  );
});

test("N184: a damaged or cut snapshot is refused in one line, and leaves nothing", async (t) => {
  const folder = scratchFolder(t);
  const outcomes = new Set<string>();
  for (let seed = 0; seed < Number(process.env["SEEDS"] ?? 120); seed++) {
    const rng = createSeededRng(seed);
    const below = (max: number): number => Math.floor(rng.next() * max);
    const whole = sampleOf(VERSIONS[seed % 2] as string);
    // Without its hash, only the reader's own checks can notice the damage.
    const hasHash = seed % 5 === 0;
    let bytes = hasHash ? whole : whole.subarray(0, -HASH_BYTES);
    const page = (): number => below(bytes.length >> 12) << 12;
    const kind = below(4);
    if (kind === 0)
      bytes = bytes.subarray(0, seed % 3 === 0 ? page() : below(bytes.length - HASH_BYTES));
    else if (kind === 1)
      for (let left = 4; left > 0; left--)
        bytes.copy(bytes, page() + 8, page() + 8, bytes.length - page());
    else {
      for (let left = 8; left > 0; left--) {
        const at = page() + below(kind === 2 ? 80 : 4_096);
        bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << below(8)), at);
      }
    }
    if (bytes.equals(sampleOf(VERSIONS[seed % 2] as string))) continue;
    const [file, directory] = [join(folder, "db"), join(folder, `${seed}`)];
    writeFileSync(file, bytes);
    const { code, err } = await runCommand(["import", file, "--data-dir", directory, UNVERIFIED]);
    if (code === 0 && !hasHash && kind !== 0) continue;
    assert.equal(code, 2, `seed ${seed}: ${err}`);
    assert.match(
      err,
      /^caucus: .*(can't be imported: .*Nothing was saved|more than Caucus allows)/,
      `seed ${seed}`,
    );
    assert.ok(!existsSync(directory), `seed ${seed}`);
    outcomes.add(/imported: (\S+ \S+)/.exec(err)?.[1] ?? "");
  }
  assert.ok(outcomes.size >= 5, [...outcomes].join());
});
