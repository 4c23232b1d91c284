/** What holds a secret is private and durable, also if a shell has opened the file. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { needs } from "@caucus/base/testing";
import { CAUCUS_BIN, startProgram } from "../testing/caucus-process.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";
import { withClient } from "../testing/served-client.ts";

const CAUCUS = `"${process.execPath}" "${CAUCUS_BIN}"`;
const TRACE = "strace -f --seccomp-bpf -qq -y -e trace=fsync,fdatasync -A -o syncs";

async function shell(cwd: string, script: string, variables = {}): Promise<string> {
  const env = { PATH: process.env["PATH"], HOME: cwd, CAUCUS_TIMEOUT_MS: "60000", ...variables };
  const { stdout } = await promisify(execFile)("sh", ["-ec", `umask 022\n${script}`], { cwd, env });
  return stdout;
}

const modeOf = (...path: string[]) => (statSync(join(...path)).mode & 0o777).toString(8);

function syncedIn(folder: string): string[] {
  const lines = readFileSync(join(folder, "syncs"), "utf8").matchAll(/sync\(\d+<(.*?)>/g);
  return [...lines].map(([, path = ""]) => path.replace(realpathSync(folder), "."));
}

test(
  "each command that prints a secret makes its file private and durable",
  needs("strace"),
  async (t) => {
    const folder = scratchFolder(t);
    await shell(folder, `${CAUCUS} secret create > first; mkdir copy out; cat first > copy/secret`);
    const { address, argv } = await singleNode(join(folder, "data"));
    const secretFile = join(folder, "copy/secret");
    // With -D, the node itself is the child, and gets the signal that ends it.
    const [strace = "", ...options] = `${TRACE} -D`
      .replace("syncs", join(folder, "syncs"))
      .split(" ");
    const command = [process.execPath, CAUCUS_BIN, ...argv, "--secret-file", secretFile];
    await using node = startProgram(strace, [...options, ...command]);
    await node.saw(/listening on/);
    assert.equal(modeOf(secretFile), "600");
    assert.deepEqual(syncedIn(folder).slice(0, 2), ["./copy/secret", "./copy"]);

    const variables = { CAUCUS_ENDPOINT: address, CAUCUS_SECRET_FILE: secretFile };
    await shell(folder, `${CAUCUS} kv put password old; ${CAUCUS} kv put password new`, variables);
    for (const [name, line] of Object.entries({
      secret: "secret create",
      agent: "secret agent",
      token: "auth token create app --roles reader",
      invitation: "invite",
      backup: "backup -",
      keys: "export",
      consul: "export --for-consul",
      plan: "kv revert password --to 1 --dry-run --json",
    })) {
      await shell(folder, `rm syncs; ${TRACE} ${CAUCUS} ${line} > out/${name}`, variables);
      assert.equal(modeOf(folder, "out", name), "600", line);
      assert.deepEqual(syncedIn(folder).slice(-2), [`./out/${name}`, "./out"], line);
    }

    const profile = "profile set a --secret-file copy/secret";
    await shell(folder, `rm syncs; ${TRACE} ${CAUCUS} ${profile}`, variables);
    assert.match(syncedIn(folder).slice(-2).join(), /profiles\/a\.json.*,.*\/profiles$/);
    await shell(folder, `${CAUCUS} secret ca > ca.pem; ${CAUCUS} backup b > report`, variables);
    assert.deepEqual([modeOf(folder, "ca.pem"), modeOf(folder, "report")], ["644", "644"]);
  },
);

test("a file that only a group may read stays so, as when a secret is added to it", async (t) => {
  const folder = scratchFolder(t);
  await shell(folder, `echo > secret; chmod 640 secret; ${CAUCUS} secret create >> secret`);
  assert.equal(modeOf(folder, "secret"), "640");
});

test("nothing is printed to a file that can't be made private", needs("strace"), async (t) => {
  const refusing = "strace -f -qq -o /dev/null -e trace=fchmod -e inject=fchmod:error=EPERM";
  const script = `${refusing} ${CAUCUS} secret create 2>&1 > secret || echo "exit $?"; cat secret`;
  assert.match(await shell(scratchFolder(t), script), /other users .*umask 077.*\nexit 2\n$/);
});

test("a secret is not added to a file that all can read, whose mode stays", async (t) => {
  const folder = scratchFolder(t);
  const script = `echo old > log; ${CAUCUS} secret create 2>&1 >> log || echo "exit $?"; cat log`;
  const printed = await shell(folder, script);
  assert.match(printed, /other users .*umask 077.*\nexit 2\nold\n$/);
  // That would empty the file, and leave it as open as it is.
  assert.doesNotMatch(printed, /cat >/);
  assert.equal(modeOf(folder, "log"), "644");
});

test(
  "a file that a folder closes takes a secret, and keeps its mode",
  needs("/proc"),
  async (t) => {
    const folder = scratchFolder(t);
    await shell(folder, "mkdir -m 700 own; mkdir own/in; echo > own/in/a; ln -s own/in/a link");
    await shell(folder, `${CAUCUS} secret create >> own/in/a; ${CAUCUS} secret create >> link`);
    await shell(folder, `echo > gone; exec 3>> gone; rm gone; ${CAUCUS} secret create >&3`);
    assert.equal(modeOf(folder, "own/in/a"), "644");
    assert.match(readFileSync(join(folder, "link"), "utf8"), /^\n\S+\n\S+\n$/);

    await shell(folder, "echo > open; ln -s ../open own/link; ln own/in/a second-name");
    for (const file of ["own/link", "own/in/a"])
      await assert.rejects(shell(folder, `${CAUCUS} secret create >> ${file}`), { code: 2 }, file);
  },
);

const AS_ROOT = process.getuid?.() === 0 ? needs("/proc") : { skip: "needs root" };

test("another user's file keeps its mode, and is refused only if all can reach it", AS_ROOT, (t) =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const folder = scratchFolder(t);
    const run = (script: string) => shell(folder, script, { CAUCUS_ENDPOINT });
    // The checkout may be closed to that user, so it changes only once the command is loaded.
    const asNobody = `"${process.execPath}" --input-type=module -e '
      const [, url, ...argv] = process.argv;
      const { runCaucus } = await import(new URL("../src/run-caucus.ts", url));
      const { COMMANDS, loadAll } = await import(new URL("../src/commands.ts", url));
      const { writeSync } = await import("node:fs");
      await loadAll(COMMANDS);
      process.setuid(65534);
      const stdout = { file: 1, write: (text, done) => (writeSync(1, text), done?.()) };
      const context = { stdout, stderr: process.stderr, environment: process.env };
      process.exit(await runCaucus(argv, COMMANDS, context));' ${import.meta.url}`;
    await client.write("password", "hidden");
    await run(`mkdir -m 700 own; ${asNobody} export > own/keys`);
    assert.match(readFileSync(join(folder, "own/keys"), "utf8"), /hidden/);
    await assert.rejects(run(`${asNobody} export > keys`), { code: 2 });
    await assert.rejects(run(`touch b; chown 65534 b; ${CAUCUS} export > b`), { code: 2 });
    assert.deepEqual([modeOf(folder, "own/keys"), modeOf(folder, "b")], ["644", "644"]);
  }),
);

test("a revert adds its steps to a shared log, without the values", needs("/proc"), (t) =>
  withClient(async (client, CAUCUS_ENDPOINT) => {
    const folder = scratchFolder(t);
    const { revision } = await client.write("config/password", "hidden-old");
    for (const [prepare, more, isShared] of [
      ["echo start > log; chmod 664 log", "", true],
      ["echo start > log; chmod 664 log", "--json", true],
      // A log is empty after its rotation.
      [": > log; chmod 664 log", "", true],
      ["echo start > log; chmod 660 log", "", false],
    ] as const) {
      await client.write("config/password", "hidden-new");
      const revert = `${CAUCUS} kv revert config/ --to ${revision} --yes ${more}`;
      const err = await shell(folder, `${prepare}; ${revert} 2>&1 >> log`, { CAUCUS_ENDPOINT });
      const log = readFileSync(join(folder, "log"), "utf8");
      assert.equal(modeOf(folder, "log"), prepare.slice(-7, -4));
      assert.match(log, /config\/password/);
      assert.deepEqual(
        [/hidden/.test(log), /values are left out/.test(err)],
        [!isShared, isShared],
      );
      assert.equal((await client.get("config/password"))?.value, "hidden-old");
    }
  }),
);

test("output that a file takes only in part fails the command", async (t) => {
  // The limit is one block, and the text is a single write.
  const script = `trap "" XFSZ; ulimit -f 1; ${CAUCUS} help 2>&1 > cut || echo "exit $?"`;
  assert.match(await shell(scratchFolder(t), script), /output is incomplete.*EFBIG.*\nexit 1\n$/);
});
