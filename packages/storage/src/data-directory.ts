import { join } from "node:path";
import { CaucusError, shellWord } from "@caucus/base";

/** The paths of a member's files in its data directory. */
export interface DataDirectory {
  readonly root: string;
  readonly identity: string;
  readonly fence: string;
  /** Directory of the engine. Its lock guards the whole data directory. */
  readonly database: string;
  readonly reserve: string;
  readonly reserveInodes: string;
}

export function dataDirectory(root: string): DataDirectory {
  return {
    root,
    identity: join(root, "identity"),
    fence: join(root, "fence"),
    database: join(root, "db"),
    reserve: join(root, "reserve"),
    reserveInodes: join(root, "reserve-inodes"),
  };
}

/**
 * Creates the error for a data directory that has lost data, so that storage refuses to start. The
 * message names the files and explains what to do.
 */
export function unusable(directory: DataDirectory, message: string, cause?: unknown): CaucusError {
  return new CaucusError(
    "poisoned",
    `${message}. ${forgetfulAdvice(directory.root)}`,
    cause === undefined ? {} : { cause },
  );
}

export function damagedDatabase(directory: DataDirectory, how: string): CaucusError {
  return unusable(directory, `the database ${directory.database} is damaged: ${how}`);
}

export function inUse({ root }: DataDirectory): CaucusError {
  const message = `the data directory ${root} is in use by another process`;
  return new CaucusError("conflict", message, { reason: "directory_in_use" });
}

/** Returns advice for operators about a data directory that has lost data. */
export function forgetfulAdvice(root: string): string {
  return (
    "This member may have lost votes or writes that it had confirmed to the others, so it " +
    `refuses to start from ${root}. Once the rest of the cluster is healthy, run ` +
    `"caucus rejoin --discard-data --data-dir ${shellWord(root)}". This removes the data, and the node ` +
    "rejoins the cluster as a learner with a new key"
  );
}

/** Returns advice for operators about a data directory whose writes differ from the cluster's. */
export function divergedAdvice(root: string): string {
  return (
    `Nothing more is written to ${root}: keep a copy of it for as long as its writes may be needed. ` +
    `Then run "caucus rejoin --discard-data --data-dir ${shellWord(root)}". The node rejoins the cluster as a ` +
    "learner, and receives the data of the others"
  );
}
