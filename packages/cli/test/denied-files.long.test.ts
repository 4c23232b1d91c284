/** A node runs as a user of its own, on files that root has made. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, chownSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createSecret } from "@caucus/security";
import { CAUCUS_BIN, type CaucusProcess, startProgram } from "../testing/caucus-process.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";

const USER = 65_532;
const AS_USER = [
  `--reuid=${USER}`,
  `--regid=${USER}`,
  "--clear-groups",
  process.execPath,
  CAUCUS_BIN,
];
const OPTIONS = {
  skip:
    spawnSync("setpriv", [...AS_USER, "--version"]).status !== 0 &&
    "needs root, setpriv, and a checkout that other users can read",
};

function start(...argv: readonly string[]): CaucusProcess {
  return startProgram("setpriv", [...AS_USER, ...argv]);
}

async function refusal(...argv: readonly string[]): Promise<string> {
  await using caucus = start(...argv);
  await assert.rejects(caucus.saw(/listening on/), /it ended without/);
  return `${(await caucus.ended).code} ${caucus.printed()}`;
}

function assertNames(text: string, code: number, path: string, mode: string, remedy: string): void {
  const facts = `${path} belongs to 0:0 with mode ${mode}, and this process runs as ${USER}:${USER}`;
  assert.ok(text.startsWith(`${code} `) && text.includes(remedy), text);
  assert.equal(text.split(facts).length, 2, text);
  assert.doesNotMatch(text, /discard-data/);
}

function folders(t: TestContext): Record<"closed" | "own" | "secret" | "volume", string> {
  const root = scratchFolder(t);
  const made = (name: string, mode: number): string => {
    mkdirSync(join(root, name));
    chmodSync(join(root, name), mode);
    return join(root, name);
  };
  const own = made("own", 0o700);
  const secret = join(own, "secret");
  writeFileSync(secret, createSecret().reveal(), { mode: 0o600 });
  for (const path of [own, secret]) chownSync(path, USER, USER);
  return { own, secret, closed: made("closed", 0o700), volume: made("volume", 0o755) };
}

test(
  "a node names the owner, the mode, its user and the remedy for each file",
  OPTIONS,
  async (t) => {
    const { closed, own, secret, volume } = folders(t);
    const file = join(volume, ".file");
    writeFileSync(file, "", { mode: 0o600 });
    symlinkSync(join(closed, "key"), join(own, "link"));
    const [chown, install] = [`chown ${USER}:${USER}`, `install -d -m 700 -o ${USER} -g ${USER}`];
    for (const [directory, path, mode, remedy] of [
      [volume, volume, "0755", `chown -R ${USER}:${USER} ${volume} `],
      [closed, closed, "0700", `chown -R ${USER}:${USER} ${closed} `],
      [`${volume}/new`, volume, "0755", `${install} ${volume}/new`],
    ] as const) {
      const { argv } = await singleNode(directory);
      assertNames(await refusal(...argv), 4, path, mode, remedy);
    }
    const { argv } = await singleNode(join(own, "data"));
    const secured = `--secret-file=${secret}`;
    const jwt = [secured, "--jwt-issuer=a", "--jwt-audience=b"];
    for (const [flags, path, mode, remedy] of [
      [[`--config=${file}`], file, "0600", `${chown} ${file} `],
      [[`--secret-file=${file}`], file, "0600", `${chown} ${file} `],
      [[`--log-file=${volume}/log`], volume, "0755", `${chown} ${volume} `],
      [[secured, `--tls-cert-file=${own}/link`, `--tls-key-file=${file}`], closed, "0700", chown],
      [[secured, `--audit-file=${volume}/log`], volume, "0755", `${chown} ${volume} `],
      [[secured, `--audit-file=${volume}/a/log`], volume, "0755", `${install} ${volume}/a`],
      [[...jwt, `--jwt-keys-file=${file}`], file, "0600", `${chown} ${file} `],
    ] as const) {
      assertNames(await refusal(...argv, ...flags), 2, path, mode, remedy);
    }
    await using node = start(...argv, `--backup-dir=${volume}`);
    const [line] = await node.saw(/could not save a backup.*/);
    assertNames(`0 ${line}`, 0, volume, "0755", `${chown} ${volume} `);
  },
);

for (const [engine, file] of [
  ["rocksdb", "db/LOCK"],
  ["lmdb", "db/data.mdb"],
] as const) {
  test(
    `files that root has left among those of ${engine} are not taken for damage`,
    OPTIONS,
    async (t) => {
      const data = join(folders(t).own, "data");
      const { argv } = await singleNode(data);
      await using first = start(...argv, `--storage=${engine}`);
      await first.saw(/listening on/);
      first.child.kill("SIGTERM");
      await first.ended;
      for (const name of ["fence", file]) {
        const path = join(data, name);
        chownSync(path, 0, 0);
        chmodSync(path, 0o600);
        const remedy = `chown ${USER}:${USER} ${path}`;
        assertNames(await refusal(...argv), 4, path, "0600", remedy);
        const command = name === "fence" ? ["rejoin", "--discard-data"] : ["recover"];
        assertNames(await refusal(...command, `--data-dir=${data}`), 4, path, "0600", remedy);
        assert.ok(existsSync(join(data, file)));
        const [program = "", ...words] = remedy.split(" ");
        execFileSync(program, words);
      }
      await using mended = start(...argv);
      await mended.saw(/listening on/);
    },
  );
}
