/** `caucus rejoin`: lets a node whose disk has lost data return to its cluster. */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { CaucusError, shellWord } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  type CommandContext,
  defineCommand,
  deniedDirectory,
  ExitError,
  type ExitName,
  type FlagsOf,
} from "@caucus/cli-base";
import { discardData, isDataDirectory } from "@caucus/node";

export const REJOIN_SCHEMA = {
  dataDir: {
    type: "path",
    placeholder: "DIR",
    required: true,
    doc: "The node's data directory.",
  },
  discardData: {
    type: "flag",
    settableBy: "flag",
    doc: "Required: confirms that the log and the data of this node can be removed.",
  },
} as const satisfies AnySchema;

export type RejoinFlags = FlagsOf<typeof REJOIN_SCHEMA>;

export const REJOIN_COMMAND: CliCommand = defineCommand({
  name: "rejoin",
  summary: "removes the data of a stopped node, so that it rejoins as a learner",
  about: [
    "A node may refuse to start because its disk is damaged or was restored from an old copy, or may have created a second cluster after losing its disk. This command removes its data, and gives it a new identity under its old node id. When you start it again, it rejoins its cluster and copies everything from the others.",
    "Data that only this node had is lost, so do this only while a majority of the voters is healthy.",
  ],
  schema: REJOIN_SCHEMA,
  run: runRejoin,
});

async function runRejoin(flags: RejoinFlags, context: CommandContext): Promise<ExitName> {
  const root = resolve(flags.dataDir);
  if (!flags.discardData) {
    throw new ExitError(
      "usage",
      `this removes the data of the node in ${root}; add --discard-data to confirm`,
    );
  }
  const denied = deniedDirectory(root);
  if (denied !== undefined) throw denied;
  if (!existsSync(root)) throw new ExitError("storage", `${root} does not exist`);
  if (!isDataDirectory(root)) {
    throw new ExitError(
      "storage",
      `${root} is not the data directory of a node: its files identity and fence are missing or were not written by a node. Nothing was removed`,
    );
  }
  const { label } = await discard(root);
  const id = label === undefined ? "ID" : String(label);
  context.stdout.write(
    `The data in ${root} was removed. Start the node again with the address of another member. It\n` +
      "returns to its cluster, and never creates another one:\n" +
      `  caucus node --id ${id} --data-dir ${shellWord(root)} --join HOST:PORT …\n`,
  );
  return "ok";
}

async function discard(root: string): Promise<{ readonly label: number | undefined }> {
  try {
    return await discardData(root);
  } catch (thrown) {
    const error = CaucusError.from(thrown);
    if (error.reason !== "directory_in_use") throw error;
    throw new ExitError("storage", `${error.message}. Nothing was removed`, error);
  }
}
