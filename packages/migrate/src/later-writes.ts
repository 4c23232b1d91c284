/** How an export says that it lacks writes. */
import { printable } from "@caucus/base";
import { ExitError } from "@caucus/cli-base/internal";

export interface LaterWrites {
  /** Undefined if the cluster has not answered. */
  readonly latestRevision: number | undefined;
  /** The first of those that were written, and of their writers as far as the caller may know them. */
  readonly keys: readonly string[];
  readonly users: readonly string[];
  /** Why the changes could not be read. They may then be only the ends of leases. */
  readonly doubt?: string;
}

/** Follows "Caucus was". */
export function laterWritesText({ doubt, keys, latestRevision, users }: LaterWrites): string {
  if (latestRevision === undefined)
    return printable(`PERHAPS WRITTEN TO; asking failed (${doubt})`);
  const written = `WRITTEN TO, up to revision ${latestRevision}`;
  if (keys.length === 0)
    return printable(
      `${written}, unless only leases have ended; the changes can't be read (${doubt})`,
    );
  const by = users.length === 0 ? "" : `, by ${users.join(", ")}`;
  return printable(`${written}${by}, such as ${keys.map((key) => JSON.stringify(key)).join(", ")}`);
}

/** With the exit code of an import whose source was written to. */
export function notQuiet(writes: LaterWrites, outcome: string): ExitError {
  const message = `Caucus was ${laterWritesText(writes)}. ${outcome}. Stop the programs that write, and export again`;
  return new ExitError("conditionFailed", message);
}
