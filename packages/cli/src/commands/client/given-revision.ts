/** Wherever a command takes a revision, it takes a time. */
import { CaucusError } from "@caucus/base";
import type { Client } from "@caucus/client";
import type { CommandContext } from "../../framework/command/command.ts";
import { ExitError } from "../../framework/command/exit-codes.ts";
import { parseTime, timeText } from "../../framework/command/given-time.ts";
import type { RevisionOption } from "../../framework/command/option-schema.ts";

/** A revision, or the text of a time. */
export type GivenRevision = number | string;

export function revisionOption(
  doc: string,
  defaultText: string,
  ...aliases: string[]
): RevisionOption {
  return {
    type: "integer",
    takesTime: true,
    settableBy: "flag",
    placeholder: "REVISION|TIME",
    aliases,
    defaultText,
    doc,
  };
}

/** For a time, finds the revision that was the latest one then, and says so on standard error. */
export async function resolveRevision<Absent extends undefined = never>(
  given: GivenRevision | Absent,
  source: Pick<Client, "revisionAt">,
  { stderr }: CommandContext,
): Promise<number | Absent> {
  if (typeof given !== "string") return given;
  const nowMs = Date.now();
  const atMs = parseTime(given, nowMs) ?? 0;
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "local time";
  const taken = `${JSON.stringify(given)} is ${timeText(atMs)} (${zone})`;
  if (atMs > nowMs) throw new ExitError("usage", `${taken}, which is in the future`);
  const { revision, timeMs } = await source.revisionAt(atMs).catch((thrown: unknown) => {
    if (CaucusError.from(thrown).code !== "not_found") throw thrown;
    throw new ExitError("unsupported", "a time needs members of 0.6.0; give a revision", thrown);
  });
  stderr.write(`${taken}: revision ${revision}, made at ${timeText(timeMs)}\n`);
  return revision;
}
