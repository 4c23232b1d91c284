/** Finding out what is wrong, with one secured node in its own process that gets worse and worse. */
import assert from "node:assert/strict";
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import { runtimeWarnings } from "@caucus/daemon/machine";
import { createSecret } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { type NodeProcess, ProcessCluster } from "../testing/index.ts";
import { runCommand } from "../testing/run-command.ts";
import { doctor, finds, traced } from "./doctor.ts";

const secret = createSecret();
const storage = needs("rocksdb").skip ? "lmdb" : "rocksdb";
const cluster = await ProcessCluster.start({ size: 1, secret, flags: ["--storage", storage] });
after(() => cluster.stop());
const file = (name: string): string => join(dirname(cluster.secretFile), name);
cpSync(cluster.secretFile, file("own-secret"));
const at = ({ apiAddress }: NodeProcess): string[] => [
  "--endpoint",
  apiAddress,
  "--secret-file",
  file("own-secret"),
];
const first = cluster.node(1);

test("a command and SIGUSR2 change the log level, and debug shows traced requests", async () => {
  const run = (...words: string[]) => runCommand(["node", "log-level", ...words, ...at(first)]);
  assert.match((await run("debug")).out, /debug +info/);
  const { headers, lineOf } = traced();
  await requestHttps(`https://${first.apiAddress}/api/kv/a`, {
    ...first.tls,
    method: "PUT",
    headers,
  });
  assert.ok((await lineOf(first)).diskMs >= 0);
  first.signal("SIGUSR2");
  await eventually("the change", () => first.output.includes('"from":"debug","to":"info"'));
  assert.equal(JSON.parse((await run("--json")).out).nodes[0].level, "info");
  assert.match((await run("loud")).err, /LEVEL must be one of debug, .* not "loud"/);
  assert.equal((await run("--endpoint", "127.0.0.1:1")).code, 6);
});

test("doctor finds no problem in a healthy cluster, but misses a backup until there is one", async () => {
  await finds(
    at(first),
    /^(?![\s\S]*^problem)ok identity/m,
    /warning backup: no backup was ever made/,
    /warning restart 1: the cluster would be down/,
    /ok certificates 1/,
    /disk-space 1/,
    /fsync 1/,
    /ok versions/,
  );
  const strict = await runCommand(["doctor", "--strict", ...at(first)]);
  assert.equal(strict.code, 15);
  assert.match(strict.out, /^warning +backup +no backup.*\n +→ run "caucus backup FILE"/m);
  await requestHttps(`https://${first.apiAddress}/api/backup`, { ...first.tls });
  await finds(at(first), /ok backup: the last backup is \S+ m?s old/);
  assert.match(
    await doctor(["--data-dir", first.dataDirectory]),
    /warning restart: .*a node is using it/,
  );
});

test("the log and doctor tell once of a Node.js without security fixes", async () => {
  const count = runtimeWarnings(process.version).length;
  for (const text of [first.output, await doctor(at(first))])
    assert.equal(text.split("lacks security fixes").length - 1, count);
});

test("a metric counts the leases", async () => {
  const ask = (path: string, method = "GET") =>
    requestHttps(`https://${first.apiAddress}${path}`, { ...first.tls, method });
  assert.match((await ask("/metrics/prometheus")).text, /^caucus_kv_leases 0$/m);
  await ask("/api/kv/short?ttl_ms=600000", "PUT");
  assert.match((await ask("/metrics/prometheus")).text, /^caucus_kv_leases 1$/m);
});

test("doctor finds a secret file with which a node would not start again", async () => {
  writeFileSync(cluster.secretFile, "overwritten");
  await finds(at(first), /problem restart 1: it may not start again/);
  writeFileSync(cluster.secretFile, secret.reveal());
});

test(
  "doctor finds what is wrong with a data directory, and leaves a good one as it is",
  needs("rocksdb"),
  async () => {
    await first.kill();
    const copy = file("copy");
    const within = (name: string): string => join(copy, name);
    const withSuffix = (suffix: string): string[] =>
      readdirSync(within("db"))
        .filter((name) => name.endsWith(suffix))
        .map((name) => within(`db/${name}`));
    const faults: readonly (readonly [() => unknown, RegExp])[] = [
      [() => truncateSync(within("identity"), 50), /problem identity: .*checksum is wrong/],
      [() => rmSync(within("identity")), /problem restart: the identity file .* is missing/],
      [() => rmSync(within("fence")), /problem restart: the fence file .* is missing/],

      [
        () => rmSync(within("db"), { recursive: true }),
        /problem restart: the database .* is missing/,
      ],
      [
        () => withSuffix(".log").map((path) => truncateSync(path, 100)),
        /problem restart: .*behind its fence/,
      ],
      [() => chmodSync(copy, 0o777), /warning file-system: .*every user/],
    ];
    for (const [prepare, finding] of faults) {
      rmSync(copy, { recursive: true, force: true });
      cpSync(first.dataDirectory, copy, {
        recursive: true,
        filter: (path) => !path.includes("reserve"),
      });
      prepare();
      assert.match(await doctor(["--data-dir", copy]), finding);
    }
    const contents = () => [
      readdirSync(copy),
      readFileSync(within("identity")),
      readFileSync(within("fence")),
    ];
    const before = contents();
    assert.match(
      await doctor(["--data-dir", copy]),
      /ok identity: node 1 .*\nok versions.*\nok restart/,
    );
    assert.deepEqual(contents(), before);
    for (const path of withSuffix(".sst"))
      writeFileSync(path, readFileSync(path).fill(0xff, 20, 24));
    assert.match(await doctor(["--data-dir", copy]), /problem restart: .*is damaged/);
  },
);

test("doctor refuses bad input, and creates nothing", async () => {
  const codeOf = async (...flags: string[]): Promise<number> =>
    (await runCommand(["doctor", ...flags])).code;
  assert.equal(await codeOf("--data-dir", file("new")), 2);
  assert.equal(await codeOf("--data-dir", cluster.secretFile), 2);
  assert.equal(await codeOf("--data-dir", first.dataDirectory, ...at(first)), 2);
  assert.equal(await codeOf("--endpoint", "127.0.0.1:1"), 6);
  mkdirSync(file("new"));
  assert.match(await doctor(["--data-dir", file("new")]), /warning identity: .*belongs to no node/);
  assert.deepEqual(readdirSync(file("new")), []);
  writeFileSync(file("new/notes.txt"), "");
  assert.match(await doctor(["--data-dir", file("new")]), /problem identity: .*"notes.txt"/);
});
