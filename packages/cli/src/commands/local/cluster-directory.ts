/** The nodes of a configuration directory, and their files. */

import { constants, openSync, readdirSync, realpathSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { type AnySchema, ExitError, type FlagsOf, systemCode } from "@caucus/cli-base";

const DEFAULT_CONF_DIR = "conf";

export const DIRECTORY_SCHEMA = {
  confDir: {
    type: "path",
    placeholder: "DIR",
    defaultText: DEFAULT_CONF_DIR,
    doc: "The directory with one configuration file per node, such as conf/node1.toml for node1.",
  },
  logDir: {
    type: "path",
    placeholder: "DIR",
    defaultText: "logs beside the directory of the configuration",
    doc: "The directory for NAME.log and NAME.pid of each node; created if missing.",
  },
  json: { type: "flag", doc: "Prints one JSON object for programs." },
} as const satisfies AnySchema;

export type DirectoryFlags = FlagsOf<typeof DIRECTORY_SCHEMA>;

/** A node of this machine and the paths of its files. None of the files has been read yet. */
export interface LocalNode {
  /** The name of the configuration file without `.toml`. */
  readonly name: string;
  /** Absolute, like `logPath` and `pidPath`. */
  readonly confPath: string;
  /** The path to show in messages, like `shownLog`. */
  readonly shownConf: string;
  readonly logPath: string;
  readonly shownLog: string;
  readonly pidPath: string;
}

export interface ClusterDirectory {
  readonly logDir: string;
  /** At least one, sorted by name; numbers in names sort by value. */
  readonly nodes: readonly LocalNode[];
}

const SUFFIX = ".toml";

/** Throws ExitError `usage` if the configuration directory is missing or has no `.toml` file. */
export function readClusterDirectory({
  confDir = DEFAULT_CONF_DIR,
  logDir,
}: DirectoryFlags): ClusterDirectory {
  const shownLogs = logDir ?? join(dirname(confDir), "logs");
  const names = filesIn(confDir)
    .filter((file) => file.endsWith(SUFFIX) && file.length > SUFFIX.length)
    .map((file) => file.slice(0, -SUFFIX.length))
    .sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  if (names.length === 0) {
    throw new ExitError("usage", `Configuration directory ${confDir} has no file NAME${SUFFIX}`);
  }
  // The real path identifies a running node, whichever path the user gave.
  const realDir = realpathSync(confDir);
  const nodes = names.map((name): LocalNode => {
    const shownLog = join(shownLogs, `${name}.log`);
    return {
      name,
      confPath: join(realDir, `${name}${SUFFIX}`),
      shownConf: join(confDir, `${name}${SUFFIX}`),
      logPath: resolve(shownLog),
      shownLog,
      pidPath: resolve(shownLogs, `${name}.pid`),
    };
  });
  return { logDir: resolve(shownLogs), nodes };
}

function filesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (thrown) {
    const code = systemCode(thrown);
    const reason = code === "ENOENT" ? "not found" : `can't be read (${code ?? String(thrown)})`;
    throw new ExitError("usage", `Configuration directory ${directory} ${reason}`);
  }
}

/** Finds a node by its name. If there is none, throws ExitError `usage`, which lists all nodes. */
export function nodeNamed(name: string | undefined, { nodes }: ClusterDirectory): LocalNode {
  const found = nodes.find((node) => node.name === name);
  if (found !== undefined) return found;
  const names = nodes.map((node) => node.name);
  const problem = name === undefined ? "Please specify a node" : `Invalid node: ${name}`;
  throw new ExitError("usage", `${problem}\nAvailable nodes: ${names.join(" ")}`);
}

const { O_APPEND, O_CREAT, O_TRUNC, O_WRONLY } = constants;
/** 0 on Windows, which has no such flag. */
const O_NOFOLLOW = (constants.O_NOFOLLOW as number | undefined) ?? 0;

/**
 * Opens the log of a node. Throws ExitError `failure` if the log is a symbolic link: otherwise, any
 * user who can write to the log directory could link the log to another file and have that file
 * overwritten or emptied.
 */
export function openLog({ logPath, shownLog }: LocalNode, how: "append" | "empty"): number {
  const flags = how === "append" ? O_APPEND | O_CREAT : O_TRUNC;
  try {
    return openSync(logPath, O_WRONLY | O_NOFOLLOW | flags);
  } catch (thrown) {
    if (systemCode(thrown) !== "ELOOP") throw thrown;
    const message = `${shownLog} must not be a symbolic link; remove it, or choose another directory with --log-dir`;
    throw new ExitError("failure", message, thrown);
  }
}
