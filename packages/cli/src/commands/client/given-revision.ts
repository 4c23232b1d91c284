/** Wherever a command takes a revision, it takes a time. */
import { CaucusError } from "@caucus/base";
import {
  type CommandContext,
  ExitError,
  parseTime,
  type RevisionOption,
  timeText,
} from "@caucus/cli-base";
import type { Client } from "@caucus/client";

/** A revision, or the text of a time. */
export type GivenRevision = number | string;

type Dates = Pick<Client, "revisionAt">;
type DatedRevision = Awaited<ReturnType<Dates["revisionAt"]>>;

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
  source: Dates,
  { stderr }: CommandContext,
): Promise<number | Absent> {
  if (typeof given !== "string") return given;
  const nowMs = Date.now();
  const atMs = parseTime(given, nowMs) ?? 0;
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "local time";
  const taken = `${JSON.stringify(given)} is ${timeText(atMs)} (${zone})`;
  if (atMs > nowMs) throw new ExitError("usage", `${taken}, which is in the future`);
  const { revision, timeMs } = await source.revisionAt(atMs);
  // Whoever hits the very millisecond has copied the time of a revision, and may mean an earlier one.
  const first = timeMs === atMs ? await firstRevisionAfter(source, atMs - 1) : undefined;
  const shared =
    first === undefined || first === revision
      ? ""
      : `; revisions ${first} to ${revision} share that millisecond, so give a number for an earlier one`;
  stderr.write(`${taken}: revision ${revision}, made at ${timeText(timeMs)}${shared}\n`);
  return revision;
}

async function firstRevisionAfter(source: Dates, atMs: number): Promise<number | undefined> {
  const before = await source.revisionAt(atMs).catch(unlessUndated);
  return before === undefined ? (await firstDated(source))?.revision : before.revision + 1;
}

/** The first revision from `from` on that has a date. Undefined if there is none. */
function firstDated(source: Dates, from = 1): Promise<DatedRevision | undefined> {
  return source.revisionAt({ from }).catch(unlessUndated);
}

function unlessUndated(thrown: unknown): undefined {
  if (CaucusError.from(thrown).code === "compacted") return;
  throw thrown;
}

/** A number that was meant as a time, such as 0905, shows by its date. */
export async function revisionText(source: Dates, revision: number): Promise<string> {
  const dated = await firstDated(source, revision);
  return `revision ${revision}${dated?.revision === revision ? ` (${timeText(dated.timeMs)})` : ""}`;
}

/** Says how far back a time can reach, since other programs may compact the history before its limits do. */
export async function historyText(source: Dates): Promise<string | undefined> {
  const first = await firstDated(source);
  return (
    first &&
    `the dated history begins at ${timeText(first.timeMs)}, with revision ${first.revision}`
  );
}
