/** Makes a new cluster of what one member has, when the majority of the old one is gone for good. */
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { backupPages, readAppliedPosition, readCounters, writeAppliedPosition } from "@caucus/kv";
import type { Member } from "@caucus/raft";
import { type OpenedStorage, openExistingStorage, replaceStorage } from "@caucus/storage";
import { replayLog } from "../replica/replay-log.ts";
import { readMeta } from "../replica/state-snapshot.ts";
import { ClusterBuilder, type NewCluster } from "./cluster-builder.ts";
import type { RestoreOptions } from "./restore-backup.ts";

/** What a stopped member has. */
export interface Survivor {
  readonly cluster: string;
  readonly label: number;
  readonly others: readonly Member[];
  /** Of what it has applied. The date is 0 if it is not known. */
  readonly revision: number;
  readonly dateMs: number;
  /** The end of its log. Of several survivors, the highest term has the most, then the highest index. */
  readonly term: number;
  readonly index: number;
  /** Entries that it has not applied. It can't tell which of them were committed. */
  readonly openEntries: number;
}

export interface Recovered extends NewCluster {
  /** The old data directory. */
  readonly keptIn: string;
}

export interface RecoverOptions extends RestoreOptions {
  /** Nothing is changed unless this resolves. */
  readonly confirm: (survivor: Survivor) => Promise<void>;
}

/** @throws CaucusError like `openStorage`, or `conflict` if the directory has nothing to recover */
export async function recoverCluster(
  directory: string,
  options: RecoverOptions,
): Promise<Recovered> {
  const old = await openExistingStorage(directory);
  try {
    const survivor = survivorOf(old);
    await options.confirm(survivor);
    const keptIn = join(directory, `before-recovery-${survivor.cluster}`);
    const cluster = await replaceStorage(old, { directory, keptIn }, (storage) =>
      recoverInto(storage, old, options),
    );
    return { ...cluster, keptIn };
  } finally {
    await old.close();
  }
}

/** Applies the whole log, because any entry of it may have been acknowledged. */
export async function recoverInto(
  storage: OpenedStorage,
  old: OpenedStorage,
  { revokesTokens = false, signal }: RestoreOptions = {},
): Promise<NewCluster> {
  const survivor = survivorOf(old);
  const builder = new ClusterBuilder(storage);
  const snapshot = old.stateStore.snapshot();
  const applied = readAppliedPosition(snapshot);
  // The log must find the sessions and the history as its members did, or it would have other results.
  for (const { records } of backupPages(snapshot, undefined, (record) => record)) {
    signal?.throwIfAborted();
    await builder.put(records);
  }
  snapshot.close();
  await builder.install(survivor);
  await builder.change((state) => writeAppliedPosition(state, applied));
  for (const step of replayLog(storage.stateStore, old.logStore, survivor.index)) {
    await (step === "working" ? nextTurn() : builder.sync());
    signal?.throwIfAborted();
  }
  return builder.finish(survivor.cluster, revokesTokens, signal);
}

function survivorOf({ identity, logStore, stateStore }: OpenedStorage): Survivor {
  const { cluster, label, memberKey } = identity.current;
  const applied = readMeta(stateStore);
  const index = Math.max(logStore.opened.lastIndex, applied.index);
  if (cluster === undefined || index === 0) {
    throw new CaucusError(
      "conflict",
      `node ${label} has no data of a cluster, so there is nothing to recover`,
    );
  }
  const { dateMs, revision } = readCounters(stateStore);
  return {
    cluster,
    label,
    revision,
    dateMs,
    index,
    term: index === applied.index ? applied.term : logStore.term(index),
    others: applied.configuration.members.filter(({ key }) => key !== memberKey),
    openEntries: index - applied.index,
  };
}
