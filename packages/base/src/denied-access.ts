/** Explains why the system has denied this process a file, and what to do about it. */
import { accessSync, constants, readlinkSync, type Stats, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { shellWord } from "./shell-word.ts";

/** Calls that need the right to change the directory, and none on the file itself. */
const OF_DIRECTORY = ["mkdir", "rename", "rmdir", "unlink"];
const LINKS_MAX = 40;

/** The system's error about a file that was denied, even if other errors wrap it. */
export function denialIn(thrown: unknown): (NodeJS.ErrnoException & { path: string }) | undefined {
  if (!(thrown instanceof Error)) return undefined;
  const { cause, code, path }: NodeJS.ErrnoException = thrown;
  const isDenial = (code === "EACCES" || code === "EPERM") && path !== undefined;
  return isDenial ? Object.assign(thrown, { path }) : denialIn(cause);
}

/**
 * If a denied file is the cause of `thrown`, adds to `message` what is in the way, its owner and
 * mode, the user of this process, and the remedy. It adds that only once.
 */
export function withDenial(message: string, thrown: unknown): string {
  const denial = denialIn(thrown);
  const [uid, gid] = [process.geteuid?.(), process.getegid?.()];
  if (denial === undefined || uid === undefined || message.includes(RUNS_AS)) return message;
  const wanted = resolve(denial.path);
  const obstacle = obstacleTo(wanted, OF_DIRECTORY.includes(denial.syscall ?? ""));
  if (obstacle === undefined) return message;
  const { path, stats } = obstacle;
  const mode = (stats.mode & 0o7777).toString(8).padStart(4, "0");
  const facts = `${path} belongs to ${stats.uid}:${stats.gid} with mode ${mode}, ${RUNS_AS} ${uid}:${gid}`;
  const created = denial.syscall === "mkdir" ? wanted : undefined;
  return `${message}: ${facts}. ${remedy(obstacle, uid, gid ?? uid, created)}`;
}

const RUNS_AS = "and this process runs as";

interface Obstacle {
  readonly path: string;
  readonly stats: Stats;
  /** False for a directory on the way to what was wanted. */
  readonly isWanted: boolean;
}

/** The path itself, or else the last directory on the way to it that this process can see. */
function obstacleTo(wanted: string, isOfDirectory: boolean): Obstacle | undefined {
  let path = isOfDirectory ? dirname(wanted) : wanted;
  for (let links = 0; links < LINKS_MAX; ) {
    const stats = attempt(() => statSync(path));
    if (stats !== undefined) return { path, stats, isWanted: path === wanted };
    if (path === dirname(path)) break;
    const target = attempt(() => readlinkSync(path));
    if (target !== undefined) links++;
    path = resolve(dirname(path), target ?? ".");
  }
  return undefined;
}

function remedy(
  { isWanted, path, stats }: Obstacle,
  uid: number,
  gid: number,
  created: string | undefined,
): string {
  const isDirectory = stats.isDirectory();
  const { R_OK, W_OK, X_OK } = constants;
  const needed = R_OK | W_OK | (isDirectory ? X_OK : 0);
  const allows = (rights: number): boolean =>
    attempt(() => accessSync(path, rights) ?? true) ?? false;
  const isOwn = stats.uid === uid;
  if (isOwn ? ((stats.mode >> 6) & needed) === needed : allows(needed))
    return "The mode allows it, so look at SELinux, AppArmor, and the options of the mount";
  if (isOwn) return `Run: chmod u+rwX ${shellWord(path)}`;
  // A directory above may be shared, such as /var/lib, and must not change hands.
  if (created !== undefined && allows(X_OK))
    return `Run as root: install -d -m 700 -o ${uid} -g ${gid} ${shellWord(created)}`;
  const chown = `chown ${isWanted && isDirectory ? "-R " : ""}${uid}:${gid} ${shellWord(path)}`;
  return `If it is only for Caucus, run as root: ${chown} (in Kubernetes, set fsGroup); otherwise give this user access, or choose another path`;
}

function attempt<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}
