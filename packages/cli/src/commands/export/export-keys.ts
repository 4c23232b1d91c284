/** Prints the keys of a prefix at one revision, without those that would not last. */

import { isFlagOfLock } from "@caucus/base";
import {
  type CommandContext,
  createProgressBar,
  keysText,
  type WriteOutput,
} from "@caucus/cli-base";
import type { ListEntry } from "@caucus/client";
import {
  acceptedLines,
  consulEntryOf,
  consulProblem,
  type LaterWrites,
  laterWritesLost,
  lineOf,
  Notes,
  refuseLosses,
} from "@caucus/migrate";
import { refuseWildcard } from "../client/literal.ts";
import { type KeySource, lastingOf } from "../undo/key-source.ts";

/** A kind of output, of which `end` follows only once it is known to be whole. */
interface Layout {
  textOf(entry: ListEntry, isFirst: boolean): string;
  end(count: number): string;
}

/** Each line lacks its end until the next one follows, so no import takes a part for the whole. */
const LINES: Layout = {
  textOf: (entry, isFirst) => (isFirst ? "" : "}\n") + lineOf(entry).slice(0, -2),
  end: (count) => (count === 0 ? "" : "}\n"),
};
const FOR_CONSUL: Layout = {
  textOf: (entry, isFirst) => `${isFirst ? "[" : ","}\n${consulEntryOf(entry)}`,
  end: (count) => (count === 0 ? "[]\n" : "\n]\n"),
};

interface ExportFlags {
  readonly acceptLosses: readonly string[];
  readonly consulValueBytesMax: number;
  readonly forConsul: boolean;
  readonly literal: boolean;
}

export interface KeyExport {
  readonly source: KeySource;
  readonly prefix: string;
  readonly revision: number;
  readonly flags: ExportFlags;
  /** Undefined if later writes are no loss. */
  readonly laterWrites: ((revision: number) => Promise<LaterWrites | undefined>) | undefined;
}

export async function exportKeys(
  job: KeyExport,
  write: WriteOutput,
  context: CommandContext,
): Promise<void> {
  const { flags, laterWrites, prefix, revision } = job;
  const layout = flags.forConsul ? FOR_CONSUL : LINES;
  const lossesOf = async ({ notes }: Reading) => ({
    ...notes.losses,
    "later-writes": laterWritesLost(await laterWrites?.(revision)),
  });
  if (flags.forConsul) {
    // What Consul refuses is known before the first key is printed.
    const checked = await read(job, "checked", context, async () => {});
    refuseLosses(await lossesOf(checked), flags, "Nothing was exported");
  }
  const reading = await read(job, "exported", context, (entries, before) =>
    write(entries.map((entry, at) => layout.textOf(entry, before + at === 0)).join("")),
  );
  const { exported, found, leased } = reading;
  if (found === 0) refuseWildcard(prefix, flags);
  const losses = await lossesOf(reading);
  refuseLosses(losses, flags, "The output is cut off, so that no import takes it");
  await write(layout.end(exported));
  const leftOut = leased === 0 ? "" : `; left out ${keysText(leased)} with a lease`;
  const summary = `exported ${keysText(exported)} at revision ${revision}${leftOut}`;
  context.stderr.write(`${[...acceptedLines(losses, flags), summary].join("\n")}\n`);
}

interface Reading {
  readonly notes: Notes;
  found: number;
  leased: number;
  exported: number;
}

/** `take` gets the keys that are exported, and the number of those before them. */
async function read(
  { flags, prefix, revision, source }: KeyExport,
  step: "checked" | "exported",
  { stderr, stdout }: CommandContext,
  take: (entries: readonly ListEntry[], before: number) => Promise<void>,
): Promise<Reading> {
  const reading = { notes: new Notes(), found: 0, leased: 0, exported: 0 };
  const lasts = lastingOf(source);
  const problemOf = (entry: ListEntry, isLasting: boolean | undefined): string | undefined => {
    if (isLasting === undefined)
      return "keys that may outlast the Consul session that holds them; export with the permission leases:manage";
    return flags.forConsul ? consulProblem(entry, flags.consulValueBytesMax) : undefined;
  };
  const bar = createProgressBar({ sink: stderr });
  try {
    for await (const entries of source.pages({ prefix }, revision)) {
      const fitting: ListEntry[] = [];
      for (const entry of entries) {
        const isLasting = (await lasts(entry)) ?? (isFlagOfLock(entry.flags) ? false : undefined);
        const problem = isLasting === false ? undefined : problemOf(entry, isLasting);
        if (isLasting === false) reading.leased++;
        else if (problem === undefined) fitting.push(entry);
        else reading.notes.lose("keys", problem, entry.key);
      }
      await take(fitting, reading.exported);
      reading.found += entries.length;
      reading.exported += fitting.length;
      // On a terminal, the keys themselves show that it goes on.
      if (stdout.isTTY !== true)
        bar.update(reading.exported, undefined, `${step} ${keysText(reading.exported)}`);
    }
  } finally {
    bar.end();
  }
  return reading;
}
