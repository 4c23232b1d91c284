/** `caucus recover --unsafe`: says what may be lost, and goes on only if that is typed. */

import { connect } from "node:net";
import { resolve } from "node:path";
import { parseAddress, printable } from "@caucus/base";
import {
  type CliCommand,
  defineCommand,
  directoryFailed,
  ExitError,
  newClusterText,
} from "@caucus/cli-base";
import { chunksOf, firstLine, interruptible } from "@caucus/cli-base/process";
import { type Member, recoverCluster, type Survivor } from "@caucus/node";
import { dateText } from "../auth/auth-text.ts";
import { REVOKE_TOKENS } from "./restore-command.ts";

const CONSENT = "acknowledged writes may be lost";
const PROBE_MS = 1_000;

export const RECOVER_COMMAND: CliCommand = defineCommand({
  name: "recover",
  summary:
    "disaster recovery: makes a new cluster from one stopped node, when the majority is lost",
  about: [
    "This is the last resort. Look at the other members first: they may still work while this one is cut off. If you can start a majority, do that instead.",
    "The command first reports what this node has and what may be lost. With --unsafe, it then reads a confirmation from standard input, and makes the node the only member of a cluster with a new id.",
    "The old data stays in a folder of the data directory, so the disk needs space for a second copy.",
  ],
  schema: {
    dataDir: {
      type: "path",
      placeholder: "DIR",
      required: true,
      doc: "The data directory of the surviving node.",
    },
    unsafe: {
      type: "flag",
      settableBy: "flag",
      doc: "Performs the recovery. Without this option, nothing is changed.",
    },
    revokeTokens: REVOKE_TOKENS,
  },
  async run(flags, context) {
    const { stdout } = context;
    const directory = resolve(flags.dataDir);
    const recovered = await interruptible((signal) =>
      recoverCluster(directory, {
        signal,
        revokesTokens: flags.revokeTokens,
        async confirm(survivor) {
          stdout.write(await riskText(survivor));
          if (!flags.unsafe)
            throw new ExitError("usage", "nothing was changed; add --unsafe to go on");
          stdout.write(`To go on, type "${CONSENT}": `);
          if ((await firstLine(chunksOf("-", context, signal))) === CONSENT) return;
          throw new ExitError(
            "usage",
            `nothing was changed, because the answer was not "${CONSENT}"`,
          );
        },
      }),
    ).catch((thrown) => directoryFailed(directory, thrown));
    stdout.write(
      `\n${newClusterText(recovered, directory)}\nThe old data is in ${recovered.keptIn}; delete it once all is well.\n`,
    );
    return "ok";
  },
});

async function riskText({
  cluster,
  dateMs,
  index,
  label,
  openEntries,
  others,
  revision,
  term,
}: Survivor): Promise<string> {
  const date = dateMs === 0 ? "an unknown date" : dateText(dateMs);
  return [
    `Node ${label} of cluster ${cluster} has revision ${revision}, as of ${date}.`,
    `Its log ends at term ${term}, index ${index}. Of several survivors, take the highest term, then the highest index.`,
    "",
    "If you make a new cluster of it:",
    "- Writes that reached only other nodes are lost, even if they were acknowledged. Deleted keys, released",
    "  locks and revoked tokens may come back.",
    `- Writes that were never acknowledged may take effect (log entries in doubt: ${openEntries}).`,
    "- The history and all sessions end, and clients must be restarted.",
    "- The other nodes can never return with their data. If a majority of them still runs, there are two clusters.",
    ...(await Promise.all(others.map(memberLine))),
    "\n",
  ].join("\n");
}

async function memberLine({ label, rpcAddress }: Member): Promise<string> {
  const state = (await isListening(rpcAddress))
    ? "STILL ACCEPTS CONNECTIONS"
    : "does not answer from here; look at it first";
  return `    node ${label} at ${printable(rpcAddress)} ${state}`;
}

async function isListening(text: string): Promise<boolean> {
  const address = parseAddress(text);
  if (address === undefined) return false;
  const socket = connect({ ...address, signal: AbortSignal.timeout(PROBE_MS) });
  return new Promise<boolean>((resolve) => {
    socket.on("connect", () => resolve(true)).on("error", () => resolve(false));
  }).finally(() => socket.destroy());
}
