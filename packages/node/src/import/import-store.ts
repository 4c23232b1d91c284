/** Makes the first node of a new cluster from what a running etcd or Consul has. */
import { createHash } from "node:crypto";
import { CaucusError } from "@caucus/base";
import { digestedBytes, ImportedState, type KeyEntry } from "@caucus/kv";
import { createStorage, type OpenedStorage, type StagingOptions } from "@caucus/storage";
import type { NewCluster } from "../backup/cluster-builder.ts";
import { digestOf } from "../backup/restore-backup.ts";
import { keyName, Problems } from "./problems.ts";
import { type Held, type Rest, readRest, type SourceOfRest, StoreCopy } from "./store-copy.ts";

/** Another store. Its errors pass unchanged. */
export interface ImportSource extends SourceOfRest {
  /** Its latest revision, and the number of its keys then. */
  head(): Promise<{ readonly cluster: bigint; readonly revision: number; readonly keys: number }>;
  /** All keys at a revision, in byte order. */
  pages(revision: number, keysOnly: boolean): AsyncIterable<readonly KeyEntry[]>;
  /** Whether `pages` gives the keys as they are when it is called, whatever revision is asked for. */
  readonly lacksHistory?: boolean;
}

/** An error of either ends the import, and leaves the directory as it was. */
export interface Approvals {
  /** Called when the directory exists, and nothing is copied yet. */
  approveStart?(): Promise<void>;
  /** Called last, before the copy is kept. */
  approveCopy?(copied: Omit<Imported, "digest">): Promise<void>;
}

export interface ImportOptions extends Approvals {
  /** The state level of the copy. Default: the newest. */
  readonly level?: number | undefined;
  readonly signal: AbortSignal;
  onProgress(step: "checked" | "copied" | "compared", keys: number, total: number): void;
}

export interface Imported {
  readonly sourceRevision: number;
  readonly keys: number;
  readonly leases: number;
  /** Of the keys with their values, revisions and leases, like that of a backup. */
  readonly digest: string;
  /** The revision of the source after the copy. */
  readonly latestRevision: number;
  /** Whether the copy lacks a change. The end of a lease is none: it ends in the copy too. */
  readonly isOutdated: boolean;
  /** Undefined if the source was only checked. */
  readonly created: NewCluster | undefined;
}

/** What one pass over the keys has found. */
interface Reading {
  readonly keys: number;
  readonly digest: string;
  readonly held: Held;
}

/** What the source has at one revision. */
interface Survey extends Reading, Rest {
  readonly cluster: bigint;
  readonly revision: number;
}

/**
 * Reads the source twice at one revision: first to check it, then to copy it. What is stored must
 * have the digest of the first reading or, if the source lacks history, of the second. Without a
 * `target`, only checks.
 * @throws CaucusError like `createStorage`, or `invalid_argument` with what does not fit. The
 * directory is then as it was.
 */
export async function importStore(
  source: ImportSource,
  target: StagingOptions | undefined,
  options: ImportOptions,
): Promise<Imported> {
  const run = async (storage?: OpenedStorage): Promise<Imported> => {
    await options.approveStart?.();
    const survey = await check(source, options);
    const copied = storage && (await copy(source, survey, storage, options));
    const { leases, revision: sourceRevision } = survey;
    const { digest, keys } = copied ?? survey;
    const since = await changesSince(source, survey, options);
    const imported = {
      sourceRevision,
      keys,
      leases: leases.length,
      digest,
      ...since,
      created: copied?.created,
    };
    await options.approveCopy?.(imported);
    return imported;
  };
  return target === undefined ? run() : createStorage(target, run);
}

/** `take` gets each page with the number of keys so far. */
async function read(
  pages: AsyncIterable<readonly KeyEntry[]>,
  problems: Problems,
  take: (keys: number, entries: readonly KeyEntry[]) => unknown,
): Promise<Reading> {
  const hash = createHash("sha256");
  const held = new Map<bigint, { keys: number; bytes: number }>();
  let keys = 0;
  for await (const entries of pages) {
    hash.update(digestedBytes(entries));
    for (const entry of entries) {
      problems.add(ImportedState.keyProblem(entry), () => keyName(entry.key));
      const sum = held.get(entry.record.lease) ?? { keys: 0, bytes: 0 };
      held.set(entry.record.lease, { keys: sum.keys + 1, bytes: sum.bytes + entry.key.length });
    }
    keys += entries.length;
    await take(keys, entries);
  }
  return { keys, digest: hash.digest("hex"), held };
}

async function check(source: ImportSource, { level, onProgress }: ImportOptions): Promise<Survey> {
  const { cluster, keys: total, revision } = await source.head();
  const problems = new Problems();
  const { digest, held, keys } = await read(source.pages(revision, false), problems, (done) =>
    onProgress("checked", done, total),
  );
  if (keys !== total && source.lacksHistory !== true)
    throw new CaucusError("internal", `the source has counted ${total} keys, but sent ${keys}`);
  return {
    cluster,
    revision,
    keys,
    digest,
    held,
    ...(await readRest(source, held, problems, level)),
  };
}

async function copy(
  source: ImportSource,
  survey: Survey,
  storage: OpenedStorage,
  { onProgress, signal }: ImportOptions,
): Promise<Omit<Reading, "held"> & { readonly created: NewCluster }> {
  const copied = await StoreCopy.begin(storage);
  const pages = source.pages(survey.revision, false);
  const second = await read(pages, new Problems(), async (keys, entries) => {
    await copied.change(entries);
    onProgress("copied", keys, survey.keys);
  });
  const created = await copied.finish(survey.cluster, survey.revision, survey);
  const wanted = source.lacksHistory === true ? second : survey;
  const digest = await digestOf(storage.stateStore, signal);
  if (digest === wanted.digest) return { created, digest, keys: wanted.keys };
  throw new CaucusError(
    "internal",
    `the copy must have the digest of the source, ${wanted.digest}, not ${digest}`,
  );
}

/** Kubernetes has leases that end all the time, so a higher revision alone says little. */
async function changesSince(
  source: ImportSource,
  survey: Survey,
  options: ImportOptions,
  keysOnly = true,
): Promise<Pick<Imported, "isOutdated" | "latestRevision">> {
  const { held, revision } = survey;
  const { keys: total, revision: latestRevision } = await source.head();
  if (latestRevision === revision) return { latestRevision, isOutdated: false };
  if (source.lacksHistory === true) return { latestRevision, isOutdated: true };
  const left = new Map<bigint, number>();
  let keys = 0;
  for await (const entries of source.pages(latestRevision, keysOnly)) {
    for (const { record } of entries) {
      if (record.modRevision > revision) return { latestRevision, isOutdated: true };
      left.set(record.lease, (left.get(record.lease) ?? 0) + 1);
    }
    keys += entries.length;
    options.onProgress("compared", keys, total);
  }
  // etcd 3.7 leaves out the lease together with the value.
  const hasLeases = (counts: ReadonlyMap<bigint, unknown>): boolean =>
    counts.size > Number(counts.has(0n));
  if (keysOnly && hasLeases(held) && !hasLeases(left))
    return changesSince(source, survey, options, false);
  const shrunk = [...held]
    .filter(([lease, { keys }]) => left.get(lease) !== keys)
    .map(([id]) => id);
  const isOutdated = shrunk.includes(0n) || (await source.ttlsMs(shrunk)).size > 0;
  return { latestRevision, isOutdated };
}
