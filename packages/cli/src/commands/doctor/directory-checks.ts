/** Judges a data directory: whether a node would start from it, and how well it would run there. */
import { readdir, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { CaucusError } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import { deniedDirectory, ExitError, systemCode } from "@caucus/cli-base";
import { MEMBER_FILES, openFilesMax, runtimeWarnings } from "@caucus/daemon/machine";
import {
  examineSpace,
  examineStorage,
  identityIn,
  KNOWN_STATE_LEVEL,
  refuseStrayFiles,
  timeFsync,
} from "@caucus/node";
import { type Finding, findingsOf, ok, problem, type Verdict, warning } from "./finding.ts";
import { judgeFsync, judgeOpenFiles, judgeSpace } from "./machine-rules.ts";

/** By the numbers that Linux gives to the types of file systems. */
const UNFIT_FILE_SYSTEMS: ReadonlyMap<number, string> = new Map([
  [0x01021994, "in memory (tmpfs), and is lost when the machine restarts"],
  [0x794c7630, "in a container's own file system, and is lost with the container"],
  [0x6969, "on NFS, where locks and fsync may not keep their promises"],
]);

/** Throws ExitError `usage` if `root` is no directory that can be read. */
export async function judgeDirectory(root: string): Promise<readonly Finding[]> {
  await readdir(root).catch((thrown) => {
    throw new ExitError(
      "usage",
      `--data-dir ${JSON.stringify(root)} can't be read (${systemCode(thrown)})`,
      thrown,
    );
  });
  const { mode } = await stat(root);
  const { free, state } = await examineSpace(root);
  return findingsOf({
    identity: [await checkIdentity(root)],
    ...(await checkDatabase(root)),
    runtime: runtimeWarnings(process.version).map(({ advice, text }) => warning(text, advice)),
    "file-system": [...checkMode(root, mode), ...(await checkFileSystem(root))],
    fsync: [await checkFsync(root)],
    "disk-space": [judgeSpace(state, free.bytes, free.inodes)],
    "open-files": await checkOpenFiles(root),
  });
}

async function checkIdentity(root: string): Promise<Verdict> {
  try {
    const identity = await identityIn(root);
    if (identity === undefined) {
      await refuseStrayFiles(root);
      return warning(
        `${root} belongs to no node`,
        "if a node should have its data here, check the path, and that its volume is mounted",
      );
    }
    const { cluster, label, memberKey } = identity;
    return ok(
      `node ${label} with the key ${memberKey}, of ${cluster === undefined ? "no cluster yet" : `cluster ${cluster}`}`,
    );
  } catch (thrown) {
    return refusal(deniedDirectory(root, thrown) ?? thrown);
  }
}

async function checkDatabase(root: string): Promise<Record<string, Verdict[]>> {
  const owner = (await stat(join(root, "db")).catch(() => undefined))?.uid;
  // Opening a database creates files, which its node could not use if they belonged to another user.
  if (owner !== undefined && owner !== (process.geteuid?.() ?? owner)) {
    return {
      restart: [
        warning(
          `the database was not checked, because it belongs to user ${owner}`,
          "run this as the user of the node, who must own the directory",
        ),
      ],
    };
  }
  try {
    const found = await examineStorage(root);
    if (found === undefined) return {};
    const { engine, lastIndex, records, stateLevel, term } = found;
    const text = `${engine} at state level ${stateLevel}; this version knows levels up to ${KNOWN_STATE_LEVEL}`;
    if (stateLevel > KNOWN_STATE_LEVEL)
      return { versions: [problem(text, "use a newer version of Caucus")] };
    const whole = `the log is whole up to index ${lastIndex} in term ${term}, and all ${records} records of the state can be read`;
    return { versions: [ok(text)], restart: [ok(whole)] };
  } catch (thrown) {
    const { code, reason } = CaucusError.from(thrown);
    if (reason !== "directory_in_use")
      return {
        [code === "unsupported" ? "versions" : "restart"]: [
          refusal(deniedDirectory(root, thrown) ?? thrown),
        ],
      };
    return {
      restart: [
        warning(
          "the database was not checked, because a node is using it",
          'run "caucus doctor --endpoint HOST:PORT" for a running node',
        ),
      ],
    };
  }
}

/** Most errors of storage give advice after their first sentence. */
function refusal(thrown: unknown): Verdict {
  const [text = "", ...advice] = CaucusError.from(thrown).message.split(/\. (?=[A-Z])/);
  return problem(
    text,
    advice.join(". ") || "a node would not start here; see docs/operating/troubleshooting.md",
  );
}

function checkMode(root: string, mode: number): Verdict[] {
  if ((mode & 0o007) === 0 || process.platform === "win32") return [];
  return [warning("the directory is open to every user of this machine", `chmod o-rwx ${root}`)];
}

async function checkFileSystem(root: string): Promise<Verdict[]> {
  const where = UNFIT_FILE_SYSTEMS.get((await statfs(root)).type);
  return where === undefined
    ? []
    : [warning(`the directory is ${where}`, "move it to a local disk or a block volume")];
}

function checkFsync(root: string): Promise<Verdict> {
  return timeFsync(root).then(
    (meanMs) => judgeFsync(meanMs / 1_000),
    (thrown) =>
      problem(
        withDenial(`the directory can't be written (${systemCode(thrown)})`, thrown),
        "check its owner and its room, and that it is not mounted read-only",
      ),
  );
}

async function checkOpenFiles(root: string): Promise<Verdict[]> {
  const max = openFilesMax();
  if (max === undefined) return [];
  const files = await readdir(join(root, "db")).catch(() => []);
  const verdict = judgeOpenFiles(MEMBER_FILES + files.length, max);
  return [{ ...verdict, text: `a node that is started from this shell ${verdict.text}` }];
}
