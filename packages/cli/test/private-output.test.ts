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

const CAUCUS = `"${process.execPath}" "${CAUCUS_BIN}"`;
const TRACE = "strace -f --seccomp-bpf -qq -y -e trace=fsync,fdatasync -A -o syncs";

async function shell(cwd: string, script: string, variables = {}): Promise<string> {
  const env = { PATH: process.env["PATH"], HOME: cwd, ...variables };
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
  assert.match(await shell(scratchFolder(t), script), /every user .*umask 077.*\nexit 2\n$/);
});

test("output that a file takes only in part fails the command", async (t) => {
  // The limit is one block, and the text is a single write.
  const script = `trap "" XFSZ; ulimit -f 1; ${CAUCUS} help 2>&1 > cut || echo "exit $?"`;
  assert.match(await shell(scratchFolder(t), script), /output is incomplete.*EFBIG.*\nexit 1\n$/);
});
