/**
 * Imitates a Mac on Linux, as far as a newcomer's commands can tell. The kernel, the file system
 * and the versions of programs, such as bash, stay those of this machine.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { installed } from "@caucus/base/testing";
import { listFiles } from "../../src/source-tree.ts";

/** Programs of a Mac with Node.js and git. No others are on the PATH. */
const PROGRAMS = `awk basename bash cat chmod cp curl cut date dd dirname echo env false find git grep gzip head
  id kill ln ls mkdir mkfifo mktemp mv npm npx printf ps rm sed seq sleep sort tail tee test touch tr true uname wc xargs yes`;
/** Programs that a Mac has too, and shell patterns of the flags that they lack there. */
const GNU_FLAGS = {
  script: "-c|-[a-z]*c|--*",
  stat: "-c*|--*",
  tar: "--sort*|--transform*|--wildcards",
} as const;
/** Is as long as a Mac's, which leaves little room in the path of a Unix socket. */
const TEMPORARY = "var/folders/zz/zyxvpxvq6csfxvn_n0000000000000/T/";
/** What the build and the demo have written, which a fresh clone lacks. */
const WRITTEN = /^(?!.*node_modules)(.*\/)?(dist|\.caucus|[^/]*\.tsbuildinfo)$/;
const NAMESPACES = ["--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"];
/** The shell stays process 1, which reaps orphans. The command runs as a user without root's rights. */
const SETUP = `set -e
  PATH=$PATH:/usr/sbin:/sbin
  ip link set lo up
  ip address add 127.0.0.1/32 dev lo
  ip address delete 127.0.0.1/8 dev lo
  ulimit -Sn 256
  unshare --map-user=501 --map-group=20 env "$@"
  exit`;

export interface Outcome {
  readonly code: number | null;
  /** Standard output and standard error. */
  readonly printed: string;
}

/** Copies the sources and libraries of `root` into `folder`, and lays out the Mac around them. */
export function prepareMac(root: string, folder: string): void {
  const tree = join(folder, "caucus");
  const filter = (path: string): boolean => !WRITTEN.test(relative(root, path));
  cpSync(root, tree, { recursive: true, verbatimSymlinks: true, filter });
  for (const directory of new Set(listFiles(tree).flatMap(foldersOf))) {
    writeFileSync(join(tree, directory, ".DS_Store"), "\0\0\0\x01Bud1\0");
  }
  mkdirSync(join(folder, "private", TEMPORARY), { recursive: true });
  symlinkSync("private/var", join(folder, "var"));
  mkdirSync(join(folder, "home"));
  linkPrograms(join(folder, "bin"));
}

/** Makes it an Intel Mac, where RocksDB's package is installed, but has no build. */
export function removeRocksBuild(folder: string): void {
  rmSync(join(folder, "caucus/node_modules/@nxtedition/rocksdb/prebuilds"), { recursive: true });
}

/** Runs a shell script in the copy. All that the script starts ends with it, or with `signal`. */
export async function runOnMac(
  folder: string,
  script: string,
  signal?: AbortSignal,
): Promise<Outcome> {
  const variables = [
    `PATH=${join(folder, "bin")}`,
    `HOME=${join(folder, "home")}`,
    `TMPDIR=${join(folder, TEMPORARY)}`,
    `NODE_OPTIONS=--import=${import.meta.resolve("./preload.ts")}`,
    "npm_config_update_notifier=false",
    "npm_config_offline=true",
  ];
  const command = ["bash", "-c", SETUP, "bash", ...variables, "bash", "-c", script];
  const child = spawn("unshare", [...NAMESPACES, ...command], {
    cwd: join(folder, "caucus"),
    env: { PATH: process.env["PATH"] },
    stdio: ["ignore", "pipe", "pipe"],
    killSignal: "SIGKILL",
    signal,
  });
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      printed += text;
    });
  }
  await once(child, "close");
  return { code: child.exitCode, printed };
}

function foldersOf(path: string): readonly string[] {
  return path === "." ? [] : [dirname(path), ...foldersOf(dirname(path))];
}

function linkPrograms(bin: string): void {
  mkdirSync(bin);
  const link = (name: string, target: string | undefined): void => {
    if (target !== undefined) symlinkSync(target, join(bin, name));
  };
  for (const name of PROGRAMS.split(/\s+/)) link(name, installed(name));
  link("node", process.execPath);
  link("sh", installed("bash"));
  for (const [name, flags] of Object.entries(GNU_FLAGS)) {
    const refusal = `${flags}) echo "${name}: illegal option $word" >&2; exit 1;;`;
    const lines = [
      "#!/bin/sh",
      `for word; do case $word in ${refusal} esac; done`,
      `exec ${installed(name)} "$@"`,
    ];
    writeFileSync(join(bin, name), `${lines.join("\n")}\n`, { mode: 0o755 });
  }
}
