/** The download, in a root directory that has only what the manual asks of a host, and a network of only loopback. */
import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import type { CaucusProcess } from "@caucus/cli/testing";
import {
  needsRoot,
  outputOf,
  REPOSITORY,
  run,
  start,
  temporaryFolder,
  textOf,
} from "@caucus/e2e/testing";

const NEEDS = needsRoot("bwrap", "curl", "dig", "etcdctl", "ip", "readelf", "setpriv");
const MANUAL = textOf("docs/reference/hosting.md").split("\n## ")[1] ?? "";
const OF_GLIBC = /^(ld-linux|lib(c|dl|m|pthread)\.so)/;
const PLACE = "/opt/with spaces & 'quotes'/bin/é";
/** Says whether V8 has taken the compiled code, and where a stack trace would place the bundle. */
const REPORTS_CACHE = `const vm = process.getBuiltinModule("node:vm");
  vm.Script = class extends vm.Script {
    constructor(...args) { super(...args); console.log("rejected:", this.cachedDataRejected); }
  };
  const write = process.stdout.write;
  process.stdout.write = function (text, ...rest) {
    return write.call(this, /^Usage/.test(text) ? new Error().stack : text, ...rest);
  };`;

const folder = await temporaryFolder();
after(() => folder[Symbol.asyncDispose]());
const root = join(folder.path, "root");
const tree = join(root, PLACE);
let unpacking: Promise<string> | undefined;

function unpacked(): Promise<string> {
  unpacking ??= unpack();
  return unpacking;
}

/** Returns the path of the archive. */
async function unpack(): Promise<string> {
  const build = 'cd "$1" && umask 077 && exec "$2" tools/src/release/download.ts --target "$3"';
  const archive = (
    await run("sh", "-c", build, "sh", REPOSITORY, process.execPath, folder.path)
  ).trim();
  for (const path of [PLACE, "proc", "dev", "work", "usr/local/bin"])
    mkdirSync(join(root, path), { recursive: true });
  await run("tar", "-xzf", archive, "-C", tree, "--strip-components=1");
  const programs = ["/bin/sh", "/usr/bin/readlink"];
  const libraries =
    (await run("ldd", ...programs, process.execPath)).match(/\/\S+(?= \(0x)/g) ?? [];
  const isAskedFor = (name: string): boolean =>
    OF_GLIBC.test(name) || MANUAL.includes(`\`${name}\``);
  for (const path of [...programs, ...libraries.filter((path) => isAskedFor(basename(path)))])
    cpSync(path, join(root, path), { dereference: true });
  symlinkSync(PLACE, join(root, "opt/caucus"));
  symlinkSync("../../../opt/caucus/bin/caucus", join(root, "usr/local/bin/caucus"));
  await run("chmod", "755", folder.path);
  return archive;
}

type Host = Awaited<ReturnType<typeof hostOf>>;

/** An unprivileged user's view: the root is read-only but for /work, and there is no PATH and no /tmp. */
async function hostOf(t: TestContext) {
  await unpacked();
  const scratch = await temporaryFolder();
  const [work, network] = [scratch.path, basename(scratch.path)];
  const started: CaucusProcess[] = [];
  await run("ip", "netns", "add", network);
  t.after(async () => {
    for (const one of started) await one[Symbol.asyncDispose]();
    await run("ip", "netns", "delete", network);
    await scratch[Symbol.asyncDispose]();
  });
  await run("ip", "-n", network, "link", "set", "lo", "up");
  await run("chown", "65532", work);
  const beside = (...argv: readonly string[]): CaucusProcess => {
    started.push(start("ip", "netns", "exec", network, ...argv));
    return started.at(-1) as CaucusProcess;
  };
  const shell = (line: string, variables: Readonly<Record<string, string>> = {}): CaucusProcess =>
    beside(
      ...["setpriv", "--reuid=65532", "--regid=65532", "--clear-groups"],
      ...["bwrap", "--unshare-pid", "--die-with-parent", "--clearenv", "--ro-bind", root, "/"],
      ...["--proc", "/proc", "--dev", "/dev", "--bind", work, "/work", "--chdir", "/work"],
      ...Object.entries({ PATH: "/usr/local/bin", TMPDIR: "/work", ...variables }).flatMap(
        (pair) => ["--setenv", ...pair],
      ),
      ...["/bin/sh", "-c", `umask 077; ${line}`],
    );
  return { work, shell, client: (...argv: readonly string[]) => outputOf(beside(...argv)) };
}

test(
  "the archive has a checksum, at most 75 MB, root's files, licences and an SBOM",
  NEEDS,
  async (t) => {
    const archive = await unpacked();
    t.diagnostic(`${statSync(archive).size} bytes`);
    assert.ok(statSync(archive).size <= 75e6);
    assert.match(basename(archive), /^caucus-\d+\.\d+\.\d+\S*-linux-(x64|arm64)\.tar\.gz$/);
    await run("sh", "-c", 'cd "$1" && sha256sum --check ./*.sha256', "sh", folder.path);
    const kinds = (await run("tar", "-tvzf", archive)).match(/^\S+ \S+/gm);
    assert.deepEqual(
      new Set(kinds),
      new Set(["drwxr-xr-x 0/0", "-rwxr-xr-x 0/0", "-rw-r--r-- 0/0"]),
    );
    const read = (path: string): string => readFileSync(join(tree, path), "utf8");
    assert.match(read("node/LICENSE"), /^Node\.js is licensed.*OpenSSL/s);
    assert.match(
      read("lib/node_modules/@nxtedition/rocksdb/deps/rocksdb/rocksdb/LICENSE.Apache"),
      /Apache/,
    );
    for (const path of ["LICENSE", "NOTICE", ...globSync("deploy/systemd/*", { cwd: REPOSITORY })])
      assert.equal(read(path), textOf(path));
    const { components } = JSON.parse(read("sbom.cdx.json")) as {
      components: readonly { name: string; version: string }[];
    };
    const listed = components.map(({ name, version }) => `${name}@${version}`);
    const manifests = globSync("lib/**/node_modules/{[!@]*,@*/*}/package.json", { cwd: tree });
    const present = manifests
      .map((path) => JSON.parse(read(path)))
      .map(({ name, version }) => `${name}@${version}`);
    assert.deepEqual(
      present.filter((one) => !listed.includes(one)),
      [],
    );
    assert.deepEqual(
      listed.filter((one) => !present.includes(one)).map((one) => one.split("@")[0]),
      ["node", "diff", "preact", "uplot"],
    );
  },
);

test("the manual names the versions of libraries that the binaries ask for", NEEDS, async () => {
  await unpacked();
  const rows = {
    "commands and agents": [
      "node/bin/node",
      "lib/**/linux_x64/koffi.node",
      "lib/**/bcrypt.glibc.node",
    ],
    "a member on LMDB": ["lib/**/node.napi.glibc.node"],
    "a member on RocksDB": ["lib/**/*rocksdb.node"],
  };
  for (const [row, patterns] of Object.entries(rows)) {
    const text = await run(
      "readelf",
      "-V",
      ...globSync(patterns, { cwd: tree }).map((path) => join(tree, path)),
    );
    const newest = (pattern: RegExp): number =>
      Math.max(...(text.match(pattern) ?? []).map(Number));
    const line = `| ${row} | 2.${newest(/(?<=GLIBC_2\.)\d+/g)} | \`GLIBCXX_3.4.${newest(/(?<=GLIBCXX_3\.4\.)\d+/g)}\` |`;
    assert.ok(MANUAL.includes(line), line);
  }
});

test(
  "the command runs by any path, passes on arguments and exit codes, and uses its compiled code",
  NEEDS,
  async (t) => {
    const { shell, work } = await hostOf(t);
    assert.equal((await shell("command -v node || command -v npm").ended).code, 127);
    for (const line of [
      "caucus",
      "PATH=/none /opt/caucus/bin/caucus",
      'cd "$PLACE/bin" && ./caucus',
      "cd /opt/caucus/bin && PATH=: caucus",
    ])
      assert.match(await outputOf(shell(`${line} --version`, { PLACE })), /^\d+\.\d+\.\d+/, line);
    const wrong = shell("caucus node --id 'a  *'");
    assert.equal((await wrong.ended).code, 2);
    assert.match(wrong.printed(), /"a {2}\*"/);
    writeFileSync(join(work, "report.cjs"), REPORTS_CACHE);
    const NODE_OPTIONS = "--disable-sigusr1 --require=/work/report.cjs";
    const reported = await outputOf(shell("caucus node --help", { NODE_OPTIONS }));
    assert.match(reported, /^rejected: false$/m);
    assert.match(reported, /file:\/\/\/opt\/with%20spaces.*bundle\/node\.js/);
  },
);

test("the demo starts its nodes, and suggests a command that runs here", NEEDS, async (t) => {
  const { shell } = await hostOf(t);
  const demo = shell("caucus demo --secure");
  const [suggested = ""] = await demo.saw(/\S.* auth token list .*/);
  assert.match(suggested, /^'\/opt\/with spaces.*\/bin\/caucus' auth/);
  await outputOf(shell(`${suggested} --timeout-ms 60000`));
});

test(
  "three secured members and an agent serve every API, and a backup is restored",
  NEEDS,
  async (t) => {
    const host = await hostOf(t);
    const { shell } = host;
    const asRoot = { CAUCUS_SECRET_FILE: "secret", CAUCUS_TIMEOUT_MS: "60000" };
    const caucus = (line: string, port = 10_001): Promise<string> =>
      outputOf(
        shell(`caucus ${line}`, { ...asRoot, CAUCUS_ENDPOINT: `https://127.0.0.1:${port}` }),
      );
    const member = (id: number, flags: string): CaucusProcess =>
      shell(
        `caucus node --secret-file secret --listen 127.0.0.1:1000${id} --memory-mb 1024 ${flags}`,
      );
    await outputOf(shell("caucus secret create > secret"));
    const members = ["auto", "auto", "lmdb"].map((storage, at) =>
      member(
        at + 1,
        `--id ${at + 1} --storage ${storage} --etcd-addr 127.0.0.1:1238${at + 1} --bootstrap-expect 3 --seed 127.0.0.1:10001`,
      ),
    );
    await eventually(
      "three vote",
      async () => (await caucus("members")).match(/ voter /g)?.length === 3,
      120_000,
    );
    assert.match(members[0]?.printed() ?? "", /"storage":"rocksdb"/);
    assert.doesNotMatch(await caucus("doctor"), /koffi/);
    await caucus("secret ca > ca.pem");
    await caucus("secret agent > caucus-secret");
    await caucus("auth role set agents registry:node register=api_gateway");
    await caucus("auth token create agents --roles agents > agent-token");
    const token = (await caucus("auth token create me --roles admin")).trim();
    await startAgentUnit(host);
    await assertServesAll(host, token);

    await caucus("backup saved");
    await caucus("kv put hello spoiled");
    await caucus("restore saved --data-dir restored --id 1");
    member(4, "--id 1 --data-dir restored");
    assert.equal((await caucus("kv get hello", 10_004)).trim(), "world");
  },
);

async function assertServesAll({ client, work }: Host, token: string) {
  const ca = join(work, "ca.pem");
  const curl = (...argv: readonly string[]): Promise<string> =>
    client(
      "curl",
      "-fsS",
      "--noproxy",
      "*",
      "--cacert",
      ca,
      "-H",
      `Authorization: Bearer ${token}`,
      ...argv,
    );
  await eventually("the agent is ready", () => curl("http://127.0.0.1:8500/readyz?strict"), 60_000);
  assert.match(await curl("http://127.0.0.1:8500/v1/agent/self"), /"NodeName":"web-1"/);
  await curl("-X", "PUT", "-d", "world", "http://127.0.0.1:8500/api/kv/hello");
  for (const node of ["http://127.0.0.1:8500", "https://127.0.0.1:10003"])
    assert.equal(await curl(`${node}/v1/kv/hello?raw`), "world");
  const etcd = ["--endpoints=https://127.0.0.1:12382", `--cacert=${ca}`, `--user=me:${token}`];
  assert.equal(await client("etcdctl", ...etcd, "get", "hello"), "hello\nworld\n");
  await curl(
    "-X",
    "PUT",
    "-d",
    '{"port":8080}',
    "-H",
    "Content-Type: application/json",
    "http://127.0.0.1:8500/api/services/web/instances/web",
  );
  assert.match(
    await curl(
      "-G",
      "--data-urlencode",
      'filter=Service.Service matches "^w"',
      "https://127.0.0.1:10002/v1/health/service/web",
    ),
    /8080/,
  );
  await eventually("DNS has the service", async () =>
    (
      await client("dig", "+short", "@127.0.0.1", "-p", "8600", "web.service.consul", "SRV")
    ).includes(" 8080 "),
  );
  for (const path of [
    "/ui",
    "/ui/app.js",
    "/docs/static/swagger-ui-bundle.js",
    "/metrics/prometheus",
  ])
    assert.notEqual(await curl("-L", `https://127.0.0.1:10001${path}`), "");
}

/** Runs the command of the agents' unit with its variables, and with /work as its credentials. */
async function startAgentUnit({ shell, work }: Host): Promise<void> {
  const unit = textOf("deploy/systemd/caucus-agent.service").replace("%l", "web-1");
  const values = (key: string): string[] => unit.match(new RegExp(`(?<=^${key}=).*`, "gm")) ?? [];
  assert.ok(
    values("LoadCredential").every((one) => existsSync(join(work, one.split(":")[0] ?? ""))),
  );
  const variables = Object.fromEntries(values("Environment").map((one) => one.split("=")));
  const startWith = (file: string): CaucusProcess => {
    writeFileSync(join(work, "agent.toml"), file);
    const command = values("ExecStart").join().replace("/etc/caucus", "/work");
    return shell(command, { ...variables, CREDENTIALS_DIRECTORY: "/work" });
  };
  const file = textOf("deploy/systemd/agent.toml").replaceAll("# dns_", "dns_");
  const early = startWith(file);
  const { code } = await early.ended;
  assert.match(early.printed(), /10\.0\.0\.0\/8 matches no address/);
  assert.ok(!values("RestartPreventExitStatus").join().split(" ").includes(String(code)));
  startWith(
    file
      .replace("10.0.0.0/8", "127.0.0.0/8")
      .replace("10.0.0.1:10000", "127.0.0.1:10001")
      .replaceAll(/, "10\.[^"]*"/g, ""),
  );
}
