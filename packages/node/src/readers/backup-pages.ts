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
import type { Loadable, ReaderJob } from "@caucus/storage";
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

/** A state of about a megabyte is read several times as fast as a thread starts. */
const PAGES_IN_PLACE = 6;

/** The snapshot may lack what is still on its way to the database. */
export async function openBackupSource(context: NodeContext): Promise<BackupSource> {
  const { readers, signal } = context;
  const { threads } = readers;
  if (threads?.keepsSnapshots !== true) return sourceOf(context);
  await threads.catchUp();
  const small = threads.size === 0 ? await readWhole(await sourceOf(context)) : undefined;
  if (small !== undefined) return small;
  const isStarted = await threads.start();
  const check = (): void => refuseIfStopping(signal);
  return sourceOf(context, isStarted ? readers.open([BACKUP_PAGES], undefined, check) : undefined);
}

/** Closes the source. Undefined if it has many pages. */
async function readWhole(source: BackupSource): Promise<BackupSource | undefined> {
  const pages: (EncodedPage | undefined)[] = [];
  try {
    while (pages.length < PAGES_IN_PLACE && pages.at(-1)?.isLast !== true)
      pages.push(await source.next());
  } finally {
    source.close();
  }
  if (pages.at(-1)?.isLast !== true) return undefined;
  return { ...source, next: async () => pages.shift() };
}

async function sourceOf(
  { signal, slices, state }: NodeContext,
  job?: ReaderJob,
): Promise<BackupSource> {
  const steps = BACKUP_PAGES.run(state);
  const next = async <Step>(): Promise<Step> => {
    if (job === undefined) {
      return await slices.call("long", () => {
        refuseIfStopping(signal);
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
