import { existsSync } from "node:fs";
import { CaucusError } from "@caucus/base";
import { readStateLevel } from "@caucus/kv";
import { type DataDirectory, damagedDatabase, dataDirectory, unusable } from "../data-directory.ts";
import type { StoredIdentity } from "../identity.ts";
import { readIdentityFile } from "../identity-file.ts";
import { refuseInterrupted } from "../interrupted-staging.ts";
import type { EngineName } from "../ports.ts";
import { refuseCondemned } from "./condemned-data.ts";
import type { Database } from "./engine.ts";
import { chooseEngine, engineOf, openDatabase } from "./engines.ts";
import { generationKey, stateKey } from "./key-layout.ts";
import { holdAgainstFence, newMeta } from "./open-storage.ts";
import { readMeta, recoverLog } from "./recover-log.ts";

const PAGE_BYTES = 1024 * 1024;

export interface ExaminedStorage {
  readonly engine: EngineName;
  readonly stateLevel: number;
  readonly term: number;
  readonly lastIndex: number;
  /** Of the state, including history. */
  readonly records: number;
}

/** Undefined if the directory has none. Rejects if it is damaged. Works while a node runs. */
export function identityIn(root: string): Promise<StoredIdentity | undefined> {
  return readIdentityFile(dataDirectory(root).identity);
}

/**
 * Makes the checks of `openStorage`, and rejects as that does. Also reads the whole state. It counts
 * as no start, and writes no record, but the engine may reorganize its files. Undefined for a
 * directory that no node has used.
 */
export async function examineStorage(root: string): Promise<ExaminedStorage | undefined> {
  const directory = dataDirectory(root);
  refuseInterrupted(directory.root);
  await refuseCondemned(directory);
  if (engineOf(root) === undefined) {
    if (!existsSync(directory.identity)) return undefined;
    throw unusable(directory, `the database ${directory.database} is missing`);
  }
  const database = await openDatabase(await chooseEngine(root, "auto"), directory);
  try {
    return await examineDatabase(database, directory);
  } catch (thrown) {
    throw thrown instanceof CaucusError
      ? thrown
      : damagedDatabase(directory, (thrown as Error).message);
  } finally {
    await database.close();
  }
}

async function examineDatabase(
  database: Database,
  directory: DataDirectory,
): Promise<ExaminedStorage | undefined> {
  const held = readMeta(database, directory);
  const identity = await readIdentityFile(directory.identity).catch((thrown) => {
    throw CaucusError.from(thrown);
  });
  if (identity === undefined) {
    if (held === undefined) return undefined;
    throw unusable(directory, `the identity file ${directory.identity} is missing`);
  }
  const meta = held ?? newMeta(identity.memberKey);
  const tail = await recoverLog(database, directory, meta);
  await holdAgainstFence(directory, identity.memberKey, meta, tail);
  const { generation, hardState } = meta;
  return {
    engine: database.engine,
    stateLevel: readStateLevel({ get: (key) => database.get("state", stateKey(generation, key)) }),
    term: hardState.term,
    lastIndex: tail.last.index,
    records: await countRecords(database, generation),
  };
}

async function countRecords(database: Database, generation: number): Promise<number> {
  const rows = database.iterate(
    "state",
    generationKey(generation),
    generationKey(generation + 1),
    PAGE_BYTES,
  );
  try {
    let count = 0;
    for (let page = rows.next(1_000); page.length > 0; page = rows.next(1_000)) {
      count += page.length;
      // The memory of a page is freed only between turns.
      await new Promise((resolve) => setImmediate(resolve));
    }
    return count;
  } finally {
    rows.close();
  }
}
