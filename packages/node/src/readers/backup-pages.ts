/** Reads one snapshot of the whole state, and encodes its pages for a backup. */
import { CaucusError } from "@caucus/base";
import {
  type BackupPage,
  backupPages,
  digestedBytes,
  readAppliedPosition,
  readCounters,
  SnapshotChunkWriter,
  type StateCounters,
  type StateReader,
  type StateStore,
} from "@caucus/kv";
import type { Loadable } from "@caucus/storage";
import type { NodeContext } from "../runtime/node-context.ts";
import { refuseIfStopping } from "../runtime/readers.ts";

export interface SnapshotHead {
  readonly counters: StateCounters;
  readonly position: ReturnType<typeof readAppliedPosition>;
}

export interface EncodedPage {
  readonly chunk: Uint8Array;
  /** What the digest covers of the page's current keys, their number, and the last of them. */
  readonly digested: Uint8Array;
  readonly keys: number;
  readonly lastKey: Uint8Array | undefined;
  /** The last page has no records. */
  readonly isLast: boolean;
}

/** Undefined stands for a page without records. */
export function* encodePages(
  pages: Iterable<BackupPage>,
  stateLevel: number,
): Generator<EncodedPage | undefined, undefined> {
  const chunks = new SnapshotChunkWriter(stateLevel);
  const encoded = ({ entries, records }: BackupPage): EncodedPage => ({
    chunk: chunks.chunk(records),
    digested: digestedBytes(entries),
    keys: entries.length,
    lastKey: entries.at(-1)?.key,
    isLast: records.length === 0,
  });
  for (const page of pages) yield page.records.length === 0 ? undefined : encoded(page);
  yield encoded({ entries: [], records: [] });
  return undefined;
}

interface BackupTask extends Loadable {
  run(
    state: StateReader & Pick<StateStore, "snapshot">,
  ): Generator<SnapshotHead | EncodedPage | undefined, undefined>;
}

export const BACKUP_PAGES: BackupTask = {
  module: import.meta.url,
  name: "BACKUP_PAGES",
  *run(state) {
    const snapshot = state.snapshot();
    try {
      const counters = readCounters(snapshot);
      yield { counters, position: readAppliedPosition(snapshot) };
      return yield* encodePages(backupPages(snapshot, state), counters.level);
    } finally {
      snapshot.close();
    }
  },
};

export interface BackupSource extends SnapshotHead {
  /** Await each page before the next, and ask for none after the last. */
  next(): Promise<EncodedPage | undefined>;
  close(): void;
}

/** The snapshot may lack what is still on its way to the database. */
export async function openBackupSource({
  readers,
  signal,
  slices,
  state,
}: NodeContext): Promise<BackupSource> {
  const check = (): void => refuseIfStopping(signal);
  const { threads } = readers;
  const mayMove = threads?.keepsSnapshots && (await threads.start());
  if (mayMove) await threads.catchUp();
  const job = mayMove ? readers.open([BACKUP_PAGES], undefined, check) : undefined;
  const steps = BACKUP_PAGES.run(state);
  const next = async <Step>(): Promise<Step> => {
    if (job === undefined) {
      return await slices.call("long", () => {
        check();
        return steps.next().value as Step;
      });
    }
    // The job's own snapshot outlives a replaced state, and one that is taken after that is empty.
    const { reply } = await job.step();
    if (reply.kind === "threw") throw new CaucusError("internal", reply.message);
    return reply.value as Step;
  };
  const close = (): void => (job === undefined ? void steps.return(undefined) : job.close());
  try {
    return { ...(await next<SnapshotHead>()), next, close };
  } catch (thrown) {
    close();
    throw thrown;
  }
}
