/** How an export says that it lacks writes. */

export interface LaterWrites {
  /** Undefined if the cluster has not answered. */
  readonly latestRevision: number | undefined;
  /** The first of those that were written, and of their writers as far as the caller may know them. */
  readonly keys: readonly string[];
  readonly users: readonly string[];
  /** Why the changes could not be read. They may then be only the ends of leases. */
  readonly doubt?: string;
}

/** The losses of the kind `later-writes`. */
export function laterWritesLost(writes: LaterWrites | undefined): readonly string[] {
  if (writes === undefined) return [];
  return [`Caucus was ${laterWritesText(writes)}. Stop the programs that write`];
}

function laterWritesText({ doubt, keys, latestRevision, users }: LaterWrites): string {
  if (latestRevision === undefined) return `PERHAPS WRITTEN TO; asking failed (${doubt})`;
  const written = `WRITTEN TO, up to revision ${latestRevision}`;
  if (keys.length === 0)
    return `${written}, unless only leases have ended; the changes can't be read (${doubt})`;
  const by = users.length === 0 ? "" : `, by ${users.join(", ")}`;
  return `${written}${by}, such as ${keys.map((key) => JSON.stringify(key)).join(", ")}`;
}
