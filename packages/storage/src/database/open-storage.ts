/**
 * Opens a data directory. The database comes first, because its lock keeps other processes away
 * from the whole directory. Then the database is checked against the fence and the identity. The
 * member gets its next start counter and a writer only if all of them agree.
 */

import { randomBytes } from "node:crypto";
import { readdir, readFile, stat } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { CaucusError } from "@caucus/base";
import { denialIn } from "@caucus/base/denied-access";
import { makeDirectory, syncDirectory } from "@caucus/base/private-files";
import type { MemberKey } from "@caucus/raft";
import { keepFile, replaceFile } from "../atomic-file.ts";
import { type DataDirectory, dataDirectory, unusable } from "../data-directory.ts";
import { checkFence, newFence, type RecoveredLog } from "../fence/fence.ts";
import { FenceSlots } from "../fence/fence-slots.ts";
import { Generations } from "../generation-install.ts";
import { encodeIdentity, newIdentity, type StoredIdentity } from "../identity.ts";
import { IdentityFile, readIdentityFile } from "../identity-file.ts";
import { refuseInterrupted } from "../interrupted-staging.ts";
import type { LogTail } from "../log/log-tail.ts";
import { FIRST_GENERATION } from "../memory/storage-image.ts";
import type { EngineChoice, OpenedStorage, StorageMeter } from "../ports.ts";
import { ReaderPool } from "../readers/reader-pool.ts";
import { StateWrites } from "../readers/state-writes.ts";
import { DirectorySpace } from "../space/directory-space.ts";
import { planSpace, type SpacePlan } from "../space/file-system.ts";
import type { FenceStep } from "../storage-write.ts";
import { condemn, refuseCondemned } from "./condemned-data.ts";
import { DatabaseLogStore } from "./database-log-store.ts";
import { DatabaseWriter, startWriterThread } from "./database-writer.ts";
import type { Database } from "./engine.ts";
import { chooseEngine, openDatabase } from "./engines.ts";
import { generationKey, STATE_FROM, STATE_TO } from "./key-layout.ts";
import type { MetaRecord } from "./meta-record.ts";
import { readMeta, recoverLog } from "./recover-log.ts";

/**
 * Limits the number of table files. A database with more of them is refused with `conflict`,
 * because RocksDB keeps them all open and the binding has no option to limit that.
 */
export interface TableFilesLimit {
  readonly max: number;
  /** Where the limit comes from, for error messages. */
  readonly by: string;
}

export interface StorageOptions {
  /** Created if it does not exist. */
  readonly directory: string;
  /** The node's `--id`. A directory that belongs to a node with another id is refused. */
  readonly label: number;
  /** Default: `auto`. A directory of another engine is refused. */
  readonly engine?: EngineChoice | undefined;
  /** Called at most once, after a write or an fsync has failed. Default: does nothing. */
  readonly onPoisoned?: (error: Error) => void;
  /** Size limit of the recent log entries kept in memory. Default 8 MiB, or less with `--memory-mb`. */
  readonly entryCacheBytes?: number;
  /** Room to set aside for a full disk. Default, or 0: by the size of the file system. */
  readonly reserveBytes?: number;
  /** Limit for the table files of the database. Default: no limit. */
  readonly tableFiles?: TableFilesLimit | undefined;
}

type PlannedOptions = StorageOptions & { readonly plan: SpacePlan };

/**
 * Opens the storage of one member. Rejects with CaucusError: `unsupported` (no build
 * for this platform, or a newer format), `conflict` (in use, owned by another label or engine, or too
 * many table files), `poisoned` (damaged, or behind its fence; the message names the files
 * and explains what to do).
 */
export async function openStorage(options: StorageOptions): Promise<OpenedStorage> {
  const directory = dataDirectory(resolve(options.directory));
  refuseInterrupted(directory.root);
  await refuseCondemned(directory);
  const engine = await chooseEngine(directory.root, options.engine ?? "auto");
  await makeDirectory(directory.root);
  await refuseTooManyFiles(directory, options);
  const plan = await planSpace(directory.root, options.reserveBytes);
  const database = await openDatabase(engine, directory, plan.bufferBytes);
  try {
    return await openStores(database, directory, { ...options, plan });
  } catch (error) {
    // If the disk has failed, closing fails too.
    await database.close().catch(() => undefined);
    throw error;
  }
}

async function refuseTooManyFiles(
  { database, root }: DataDirectory,
  { tableFiles: limit }: StorageOptions,
): Promise<void> {
  if (limit === undefined) return;
  const names = await readdir(database).catch(() => []);
  const count = names.filter((name) => name.endsWith(".sst")).length;
  if (count <= limit.max) return;
  throw new CaucusError(
    "conflict",
    `the database in ${root} has ${count} table files, which must all be kept open, but ${limit.by} allows only ${limit.max}`,
  );
}

async function openStores(
  database: Database,
  directory: DataDirectory,
  options: PlannedOptions,
): Promise<OpenedStorage> {
  const held = readMeta(database, directory);
  const before = await readIdentityFile(directory.identity);
  if (before === undefined && held !== undefined) {
    throw unusable(directory, `the identity file ${directory.identity} is missing`);
  }
  if (before !== undefined && before.label !== options.label) {
    throw new CaucusError(
      "conflict",
      `the data directory ${directory.root} belongs to the node with id ${before.label}, ` +
        `not ${options.label}: use another directory, or --id ${before.label}`,
    );
  }
  const memberKey = before?.memberKey ?? randomBytes(16).toString("hex");
  const meta = held ?? newMeta(memberKey);
  if (before === undefined) await createFence(directory, memberKey);
  const tail = await recoverLog(database, directory, meta);
  await holdAgainstFence(directory, memberKey, meta, tail);

  const last = before ?? newIdentity(memberKey, options.label);
  const identity: StoredIdentity = { ...last, startCounter: last.startCounter + 1 };
  await replaceFile(directory.identity, encodeIdentity(identity));
  if (before === undefined) await syncDirectory(dirname(directory.root));
  return startStores(database, directory, identity, meta, tail, options);
}

export function newMeta(memberKey: MemberKey): MetaRecord {
  return {
    memberKey,
    hardState: { term: 0, vote: undefined },
    compacted: { index: 0, term: 0 },
    generation: FIRST_GENERATION,
  };
}

/**
 * Must run before the identity is written, so that a directory with an identity always has a fence.
 */
async function createFence(directory: DataDirectory, memberKey: MemberKey): Promise<void> {
  await replaceFile(directory.fence, FenceSlots.create(newFence(memberKey)).file);
}

/**
 * S4: refuses a database that is behind its fence, and a fence that is missing,
 * damaged or from another member.
 */
export async function holdAgainstFence(
  directory: DataDirectory,
  memberKey: MemberKey,
  meta: MetaRecord,
  tail: LogTail,
): Promise<void> {
  const file = await readFile(directory.fence).catch((thrown: unknown) => {
    // The advice below is to discard the data, which is wrong for a file that is only closed to us.
    if (denialIn(thrown) !== undefined) throw thrown;
    return new Uint8Array(0);
  });
  const fence = FenceSlots.read(file)?.current;
  if (fence === undefined) {
    throw unusable(directory, `the fence file ${directory.fence} is missing or damaged`);
  }
  if (fence.memberKey !== memberKey) {
    throw unusable(
      directory,
      `the fence file ${directory.fence} belongs to member ${fence.memberKey}, but the identity file to member ${memberKey}`,
    );
  }
  const recovered: RecoveredLog = {
    memberKey: meta.memberKey,
    hardState: meta.hardState,
    lastIndex: tail.last.index,
    termAt: (index) => tail.termAt(index),
  };
  const check = checkFence(fence, recovered);
  if (check.kind === "behind") {
    throw unusable(
      directory,
      `the database ${directory.database} is behind its fence ${directory.fence}: ${check.message}`,
    );
  }
}

async function startStores(
  database: Database,
  directory: DataDirectory,
  identity: StoredIdentity,
  meta: MetaRecord,
  tail: LogTail,
  options: PlannedOptions,
): Promise<OpenedStorage> {
  const writer = new DatabaseWriter(meta, options.onPoisoned ?? (() => undefined));
  const thread = startWriterThread(writer, database, directory.fence, options.plan.bufferBytes);
  const unused = unusedGenerations(database, meta.generation);
  const generations = new Generations(meta.generation, unused.at(-1));
  for (const generation of unused) {
    writer.append({ kind: "generation-drop", generation }, () => undefined);
  }
  try {
    await new Promise<void>((done, failed) => {
      writer.begin(openingStep(tail), (error) => (error === undefined ? done() : failed(error)));
    });
  } catch (error) {
    await thread.close();
    throw error;
  }
  const logStore = new DatabaseLogStore(
    database,
    tail,
    writer,
    generations,
    options.entryCacheBytes,
  );
  const writes = new StateWrites(writer, generations);
  const stateStore = database.openState(writes, generations, () => space.reading.free.bytes);
  const readers = new ReaderPool({ database, directory, generations, writes, state: stateStore });
  const identityFile = new IdentityFile(directory.identity, identity);
  const space = new DirectorySpace({ ...options.plan, database, directory, thread, writer });
  await space.open();
  let closing: Promise<void> | undefined;
  let condemning: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    await condemning?.catch(() => undefined);
    await Promise.all([space.close(), identityFile.close(), readers.close()]);
    stateStore.flush?.();
    await new Promise<void>((done) => logStore.close(done));
    await thread.close();
    stateStore.close();
    // After a disk failure, closing fails too. The failure has already been reported.
    await database.close().catch((error: unknown) => {
      if (!writer.poisoned) throw error;
    });
  };
  return {
    kind: database.engine,
    identity: identityFile,
    logStore,
    stateStore,
    readers,
    space,
    meter: meterOf(writer, database, directory),
    async keepFile(name, chunks) {
      const path = join(directory.root, name);
      await keepFile(path, chunks);
      return path;
    },
    condemn(verdict) {
      condemning ??= condemn(directory, verdict);
      return condemning;
    },
    close() {
      closing ??= close();
      return closing;
    },
  };
}

function meterOf(
  writer: DatabaseWriter,
  database: Database,
  directory: DataDirectory,
): StorageMeter {
  return {
    counts: () => writer.counts(),
    observe: (synced) => writer.observe(synced),
    reusableBytes: () => database.reusableBytes(),
    diskBytes: () => directoryBytes(directory.database),
  };
}

/**
 * Returns the total size of the files in a directory. Files that disappear in the
 * meantime count as 0 bytes.
 */
async function directoryBytes(path: string): Promise<number> {
  const names = await readdir(path);
  const sizes = await Promise.all(
    names.map((name) =>
      stat(join(path, name)).then(
        ({ size }) => size,
        () => 0,
      ),
    ),
  );
  return sizes.reduce((sum, size) => sum + size, 0);
}

/** Returns the step that raises the fence to everything recovered from the database. */
function openingStep(tail: LogTail): FenceStep {
  const { last, hardState } = tail;
  return {
    keep: undefined,
    tip: { ...hardState, lastIndex: last.index, lastTerm: last.term },
    hardStateChanged: true,
  };
}

/**
 * Returns the generations that are not in use, by seeking from one to the next. Generations without
 * records are not found, but need not be dropped either.
 */
function unusedGenerations(database: Database, inForce: number): readonly number[] {
  const unused: number[] = [];
  const iterator = database.iterate("state", STATE_FROM, STATE_TO, 1);
  try {
    let row = iterator.next(1)[0];
    while (row !== undefined) {
      const view = new DataView(row.key.buffer, row.key.byteOffset, row.key.byteLength);
      const generation = view.getUint32(0);
      if (generation !== inForce) unused.push(generation);
      iterator.seek(generationKey(generation + 1));
      row = iterator.next(1)[0];
    }
    return unused;
  } finally {
    iterator.close();
  }
}
