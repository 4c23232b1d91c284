import assert from "node:assert/strict";
import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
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
    { listen: "127.0.0.1:1,192.0.2.1:1" },
    { dns: "127.0.0.1:1,192.0.2.1:1" },
    { etcd: "127.0.0.1:1,0.0.0.0:2" },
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
    [["--tls-min-version=1.3"], {}, /--tls-min-version needs a secret/],
    [["--plain-http-networks=10.0.0.0/8"], {}, /--plain-http-networks needs a secret/],
    [["--plain-http-networks=0.0.0.0/0"], WITH_SECRET, /in the clear from everywhere/],
    [["--plain-http-networks=10.0.0.1"], WITH_SECRET, /must be networks like .*not "10.0.0.1"/],
    [
      ["--plain-http-networks=10.0.0.0/8", "--client-cert-auth", "--client-ca-file", junk],
      WITH_SECRET,
      /--plain-http-networks can't be used with --client-cert-auth/,
    ],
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

const AS_AGENT = { CAUCUS_SECRET: SECRET.agent.reveal() };
const BRIDGES = "--plain-http-networks=172.17.0.0/16, 10.88.0.0/16,fd00::/64";

test("H133: without a certificate, each address of an agent must be loopback or in a named network", async () => {
  const startOn = (second: string, ...argv: readonly string[]) =>
    start(argv, AS_AGENT, { listen: `127.0.0.1:1,${second}:2` });
  for (const second of ["172.17.0.1", "[::ffff:172.17.0.1]", "[fd00::1]", "0.0.0.0"]) {
    await assert.rejects(startOn(second), /can't issue a certificate .*--plain-http-networks/);
    await startOn(second, BRIDGES);
  }
  await assert.rejects(startOn("172.18.0.1", BRIDGES), /certificate for 172.18.0.1:2/);
});

test("H133: both ends of a plain connection lie in one named network, in either mode", async () => {
  for (const [environment, mode] of [
    [AS_AGENT, "required"],
    [AS_AGENT, "mixed"],
    [WITH_SECRET, "required"],
  ] as const) {
    const { security } = await start([BRIDGES, `--security-mode=${mode}`], environment);
    for (const [remoteAddress, localAddress, isAdmitted] of [
      ["172.17.0.2", "172.17.0.1", true],
      ["::ffff:172.17.0.2", "::ffff:172.17.0.1", true],
      ["fd00::2", "fd00::1", true],
      ["10.0.0.2", "172.17.0.1", false],
      ["172.17.0.2", "10.0.0.1", false],
      ["172.17.0.2", "10.88.0.1", false],
      ["172.17.0.2", "", false],
      ["127.0.0.1", "127.0.0.1", environment === AS_AGENT],
    ] as const) {
      const socket = Object.assign(new PassThrough(), { remoteAddress, localAddress });
      assert.equal(security?.admitPlain(socket), isAdmitted, `${remoteAddress} ${localAddress}`);
    }
  }
});

test("the operator's certificate is checked for each address where clients see it", async () => {
  const { cert, key } = await certificateFor(SECRET, "10.0.0.1");
  const argv = [
    BRIDGES,
    `--tls-cert-file=${await fileOf("listed-cert", cert)}`,
    `--tls-key-file=${await fileOf("listed-key", key)}`,
  ];
  const listen = "10.0.0.1:1,10.0.0.2:1,172.17.0.1:1,0.0.0.0:2";
  const { warnings } = await start(argv, WITH_SECRET, { listen, etcd: "10.0.0.1:3,10.0.0.3:3" });
  assert.match(warnings.join(), /is not valid for 10.0.0.2 and 10.0.0.3, where/);
});

test("TLS 1.2 is the default minimum, and the minimum is among the settings that members compare", async () => {
  for (const [argv, expected] of [
    [[], "TLSv1.2"],
    [["--tls-min-version=1.3"], "TLSv1.3"],
  ] as const)
    assert.equal((await start(argv, WITH_SECRET)).security?.settings["tls-min-version"], expected);
});
