/** What the commands share that make the first node of a new cluster: options, errors and advice. */

import { CaucusError, shellWord } from "@caucus/base";
import { ExitError, isDiskFull, systemCode } from "../command/exit-codes.ts";
import type { AnySchema } from "../options/option-schema.ts";
import { deniedDirectory } from "./denied-directory.ts";
import { withInodes } from "./inodes.ts";

export const FIRST_NODE_SCHEMA = {
  id: { type: "integer", default: 1, doc: "The --id with which the node will be started." },
  storage: {
    type: "choice",
    choices: ["auto", "rocksdb", "lmdb"],
    default: "auto",
    doc: "The storage engine, which may differ from that of the old cluster.",
  },
} as const satisfies AnySchema;

/** The fields of `NewCluster` of `node`, which this package may not import. */
interface FirstNode {
  readonly cluster: string;
  readonly label: number;
  readonly revision: number;
  readonly tokens: number;
  readonly isSecured: boolean;
}

export function newClusterText(
  { cluster, isSecured, label, revision, tokens }: FirstNode,
  directory: string,
  moreFlags = "",
): string {
  const flags = moreFlags + (isSecured ? " --secret-file FILE" : "");
  return [
    `Node ${label} is the only member of the new cluster ${cluster}, which begins at revision ${revision}.`,
    ...(tokens === 0
      ? []
      : [
          `Tokens taken over: ${tokens}. Any that were revoked since are valid again; see "caucus auth token list".`,
        ]),
    ...(isSecured ? ["The cluster requires a secret, either the old one or a new one."] : []),
    "Start it, let the others join with empty directories, and restart the clients:",
    `  caucus node --id ${label} --data-dir ${shellWord(directory)} --listen HOST:PORT${flags}`,
    `  caucus node --id N --data-dir EMPTY --listen … --join HOST:PORT${flags}`,
    "Options are not part of the data: add those that you need, such as --etcd-addr, --dns-addr or --hold-state-level.",
  ].join("\n");
}

/** Gives errors about the data directory their exit code. */
export function directoryFailed(directory: string, thrown: unknown): never {
  if (thrown instanceof ExitError) throw thrown;
  const { code, message } = CaucusError.from(thrown);
  const denied = deniedDirectory(directory, thrown);
  if (denied !== undefined) throw denied;
  if (code === "conflict") throw new ExitError("storage", message, thrown);
  if (systemCode(thrown) === undefined || isDiskFull(thrown)) throw withInodes(directory, thrown);
  throw new ExitError("storage", `the data directory can't be used: ${message}`, thrown);
}
