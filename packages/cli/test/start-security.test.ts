import assert from "node:assert/strict";
import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { silentLogger } from "@caucus/base";
import { checkRules, type Environment, parseOptions } from "@caucus/cli-base";
import { SecurityFiles, startSecurity } from "@caucus/daemon";
import {
  type AddressFlags,
  resolveAddresses,
  SECURITY_SCHEMA,
  type SecurityFlags,
} from "@caucus/daemon/options";
import { type CertifiedKey, createSecret, NodeSecurity } from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";
import { runCommand } from "../testing/run-command.ts";

const directory = await mkdtemp(join(tmpdir(), "caucus-security-"));
after(() => rm(directory, { recursive: true }));

const SECRET = createSecret();
const WITH_SECRET = { CAUCUS_SECRET: SECRET.reveal() };

async function fileOf(name: string, text: string, mode = 0o600): Promise<string> {
  await writeFile(join(directory, name), text);
  await chmod(join(directory, name), mode);
  return join(directory, name);
}

function flagsOf(argv: readonly string[]): SecurityFlags {
  const parsed = parseOptions(SECURITY_SCHEMA, argv);
  assert.ok(parsed.kind === "values");
  checkRules(SECURITY_SCHEMA, parsed.values);
  return parsed.values;
}

async function start(
  argv: readonly string[],
  environment: Environment = {},
  where: AddressFlags = {},
) {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) };
  const ended = new AbortController();
  const [flags, addresses] = [flagsOf(argv), resolveAddresses(where)];
  const protection = await startSecurity({
    flags,
    environment,
    addresses,
    hosts: [],
    logger,
    signal: ended.signal,
  });
  ended.abort();
  return { ...protection, warnings };
}

test("on loopback, a node without a secret starts without a word", async () => {
  for (const listen of ["127.0.0.1:1", "127.9.9.9:1", "[::1]:1", "localhost:1"]) {
    assert.deepEqual(await start([], {}, { listen }), {
      security: undefined,
      isInsecure: false,
      warnings: [],
    });
  }
});

test("any address beyond loopback needs a secret or --insecure", async () => {
  for (const where of [
    { listen: "0.0.0.0:1", public: "127.0.0.1" },
    { listen: "[::]:1", public: "localhost" },
    { public: "192.0.2.1" },
    { rpc: "192.0.2.1:1" },
    { gossip: "192.0.2.1:1" },
  ]) {
    await assert.rejects(start([], {}, where), /--secret-file.*loopback.*--insecure$/);
    const { isInsecure, warnings } = await start(["--insecure"], {}, where);
    assert.deepEqual([isInsecure, warnings.length], [true, 1]);
    assert.equal((await start([], WITH_SECRET, where)).security?.mode, "required");
  }
});

test("the secret comes from the file, else from the variable, else from systemd", async () => {
  const [inFile, inCredential] = [createSecret(), createSecret()];
  await fileOf("caucus-secret", inCredential.reveal());
  const systemd = { CREDENTIALS_DIRECTORY: directory };
  const both = { ...systemd, ...WITH_SECRET };
  for (const [argv, environment, { keyId }] of [
    [["--secret-file", await fileOf("own", inFile.reveal())], both, inFile],
    [[], both, SECRET],
    [[], systemd, inCredential],
  ] as const) {
    const { security, warnings } = await start(argv, environment);
    assert.deepEqual([security?.ring[0].keyId, warnings], [keyId, []]);
  }
});

test("a secret is refused as an argument and in place of a path, and is never shown", async () => {
  const line = SECRET.reveal();
  for (const [argv, environment, expected] of [
    [["node", "--secret", line], {}, 2],
    [["node", `--secret-file=${line}`], {}, 2],
    [["config", "show"], { CAUCUS_SECRET_FILE: line }, 2],
    [["config", "show", "--conf", await fileOf("a.toml", `secret_file = "${line}"`)], {}, 2],
    [["config", "show", "--conf", await fileOf("b.toml", line)], {}, 2],
    [["config", "show"], WITH_SECRET, 0],
    [["secret", "agent"], WITH_SECRET, 0],
  ] as const) {
    const { code, err, out } = await runCommand(argv, { environment });
    assert.equal(code, expected, err);
    assert.ok(!(out + err).includes(line.slice(16, 30)), out + err);
  }
});

test("options that do not fit together, and unusable files, are refused", async () => {
  const junk = await fileOf("junk", "junk");
  for (const [argv, environment, message] of [
    [["--insecure"], WITH_SECRET, /this one has one/],
    [["--security-mode", "mixed"], {}, /need a secret/],
    [["--client-ca-file", junk], {}, /need a secret/],
    [["--client-ca-file", junk], WITH_SECRET, /junk can't be used: .* PEM/],
    [["--client-cert-auth"], WITH_SECRET, /--client-cert-auth needs --client-ca-file/],
    [["--client-crl-file", junk], WITH_SECRET, /--client-crl-file needs --client-ca-file/],
    [
      ["--client-cert-auth", "--client-ca-file", junk, "--security-mode=mixed"],
      WITH_SECRET,
      /keeps nobody out/,
    ],
    [["--tls-key-file", junk], WITH_SECRET, /--tls-key-file needs --tls-cert-file/],
    [
      ["cert", "key", "ca"].map((part) => `--peer-${part}-file=x`),
      WITH_SECRET,
      /needs --peer-allowed-names/,
    ],
    [["--secret-file", `${junk}2`], {}, /junk2 can't be read \(ENOENT\)/],
    [["--secret-file", directory], {}, /must be a regular file/],
  ] as const) {
    await assert.rejects(start(argv, environment), { code: "invalid_argument", message });
  }
});

test("a broken pair of files is not taken, is reported once, and does not hold up a rotation", async () => {
  const [good, other] = [await certificateFor(SECRET, "a"), await certificateFor(SECRET, "b")];
  const put = async ({ cert, key }: CertifiedKey): Promise<string[]> => [
    `--tls-cert-file=${await fileOf("cert", cert)}`,
    `--tls-key-file=${await fileOf("key", key)}`,
  ];
  const files = new SecurityFiles(flagsOf(await put(good)), await fileOf("ring", SECRET.reveal()));
  const security = await NodeSecurity.create({ ring: [SECRET], ...(await files.load()) });
  for (const [pair, warning] of [
    [{ ...good, key: other.key }, /does not belong/],
    [{ ...good, key: "" }, /the key is missing/],
    [{ ...good, cert: good.cert + other.cert.slice(0, 99) }, /a certificate is missing, damaged/],
    [await certificateFor(SECRET, "a", { lifetimeMs: -9_000 }), /only valid from/],
    [other, /^$/],
  ] as const) {
    const next = createSecret();
    await Promise.all([put(pair), fileOf("ring", next.reveal())]);
    await files.reload(security, silentLogger);
    await files.reload(security, silentLogger);
    assert.match(security.warnings().join(), warning);
    assert.equal(security.ring[0].keyId, next.keyId);
  }
  assert.equal(security.counts().reloadFailures, 4);
});
