/** Makes the first node of a new cluster from what a running etcd or Consul has. */
import { createHash } from "node:crypto";
import { CaucusError, printable } from "@caucus/base";
import {
  type AuthRecord,
  digestedBytes,
  ImportedState,
  type KeyEntry,
  LEASE_TTL_MIN_MS,
  PendingState,
  readLease,
} from "@caucus/kv";
import { importCommand } from "@caucus/kv/internal";
import { type RegistryCommand, readRegistryHead } from "@caucus/kv/registry";
import { createStorage, type OpenedStorage, type StagingOptions } from "@caucus/storage";
import { ClusterBuilder, type NewCluster } from "./cluster-builder.ts";
import { digestOf } from "./restore-backup.ts";

/** Another store. Its errors pass unchanged. */
export interface ImportSource {
  /** Its latest revision, and the number of its keys then. */
  head(): Promise<{ readonly cluster: bigint; readonly revision: number; readonly keys: number }>;
  /** All keys at a revision, in byte order. */
  pages(revision: number, keysOnly: boolean): AsyncIterable<readonly KeyEntry[]>;
  leases(): Promise<readonly bigint[]>;
  /** The time for which each lease was granted. Those that have ended are left out. */
  ttlsMs(leases: readonly bigint[]): Promise<ReadonlyMap<bigint, number>>;
  /** Whether `pages` gives the keys as they are when it is called, whatever revision is asked for. */
  readonly lacksHistory?: boolean;
  /** The commands that make its nodes, instances and checks. */
  readonly registrations?: readonly RegistryCommand[];
  /** Its roles, and then its users. Each call gives the same. */
  rights?(): Promise<{ readonly records: readonly AuthRecord[] }>;
}

interface ImportOptions {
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
  /** The keys of each lease, and under 0 those without one. */
  readonly held: ReadonlyMap<bigint, { readonly keys: number; readonly bytes: number }>;
}

/** What the source has at one revision. */
interface Survey extends Reading {
  readonly origin: string;
  readonly rights: readonly AuthRecord[];
  readonly revision: number;
  readonly leases: readonly { readonly lease: bigint; readonly ttlMs: number }[];
}

const PROBLEMS_SHOWN_MAX = 20;
const KEY_BYTES_SHOWN_MAX = 200;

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
    const survey = await check(source, options);
    const copied = storage && (await copy(source, survey, storage, options));
    const { leases, revision: sourceRevision } = survey;
    const { digest, keys } = copied ?? survey;
    const since = await changesSince(source, survey, options);
    return {
      sourceRevision,
      keys,
      leases: leases.length,
      digest,
      ...since,
      created: copied?.created,
    };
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

function register(
  { registrations = [] }: ImportSource,
  state: PendingState,
  problems: Problems,
): void {
  for (const command of registrations) {
    const node = "node" in command ? command.node : command.definition.name;
    problems.add(importCommand(state, command), () => `the node ${printable(node)}`);
  }
}

function putRights(rights: readonly AuthRecord[], state: PendingState, problems: Problems): void {
  for (const record of rights) {
    const problem = importCommand(state, { kind: "put-auth-record", record });
    problems.add(problem, () => `the ${record.kind} ${printable(record.name)}`);
  }
}

async function check(source: ImportSource, { onProgress }: ImportOptions): Promise<Survey> {
  const { cluster, keys: total, revision } = await source.head();
  const problems = new Problems();
  const { digest, held, keys } = await read(source.pages(revision, false), problems, (done) =>
    onProgress("checked", done, total),
  );
  if (keys !== total && source.lacksHistory !== true)
    throw new CaucusError("internal", `the source has counted ${total} keys, but sent ${keys}`);
  const draft = new PendingState({ get: () => undefined, scan: () => [] });
  new ImportedState().begin(draft, revision, []);
  register(source, draft, problems);
  const { records: rights = [] } = (await source.rights?.()) ?? {};
  putRights(rights, draft, problems);
  const ids = [...new Set([...held.keys(), ...(await source.leases())])].filter((id) => id !== 0n);
  const ttlsMs = await source.ttlsMs(ids);
  // A holder may renew at any moment, and counts on the full time from then on. A lease that has
  // ended since the revision is needed for its keys, which it soon takes with it.
  const leases = ids
    .filter((lease) => ttlsMs.has(lease) || held.has(lease))
    .map((lease) => ({ lease, ttlMs: Math.max(ttlsMs.get(lease) ?? 0, LEASE_TTL_MIN_MS) }));
  problems.add(ImportedState.countProblem(leases.length), () => "all leases");
  for (const one of leases) {
    const { bytes = 0, keys = 0 } = held.get(one.lease) ?? {};
    const name = (): string => `the lease ${BigInt.asIntN(64, one.lease).toString(16)}`;
    problems.add(ImportedState.leaseProblem(one, keys, bytes), name);
  }
  problems.throwIfAny();
  const origin = cluster.toString(16).padStart(32, "0");
  return { origin, revision, keys, digest, leases, held, rights };
}

async function copy(
  source: ImportSource,
  survey: Survey,
  storage: OpenedStorage,
  { onProgress, signal }: ImportOptions,
): Promise<Omit<Reading, "held"> & { readonly created: NewCluster }> {
  const builder = new ClusterBuilder(storage);
  const imported = new ImportedState();
  await builder.install({ index: 1, term: 1 });
  await builder.change((state) => imported.begin(state, survey.revision, survey.leases));
  const problems = new Problems();
  const second = await read(
    source.pages(survey.revision, false),
    problems,
    async (keys, entries) => {
      problems.throwIfAny();
      await builder.change((state) => imported.putKeys(state, entries));
      onProgress("copied", keys, survey.keys);
    },
  );
  await builder.change((state) => register(source, state, problems));
  await builder.change((state) => putRights(survey.rights, state, problems));
  problems.throwIfAny();
  await builder.change((state) => imported.queueClaims(state));
  const created = await builder.finish(survey.origin, false);
  for (const { lease, ttlMs } of survey.leases) {
    const stored = readLease(storage.stateStore, lease);
    if (stored?.ttlMs === ttlMs && stored.keys === (survey.held.get(lease)?.keys ?? 0)) continue;
    throw new CaucusError("internal", `the copy of lease ${lease} differs from that of the source`);
  }
  // A registration that is stored as it was given changes nothing the second time.
  const again = new PendingState(storage.stateStore);
  register(source, again, problems);
  if (readRegistryHead(again).index !== readRegistryHead(storage.stateStore).index)
    throw new CaucusError("internal", "the copy of the services differs from those of the source");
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
  { held, revision }: Survey,
  { onProgress }: ImportOptions,
): Promise<Pick<Imported, "isOutdated" | "latestRevision">> {
  const { keys: total, revision: latestRevision } = await source.head();
  if (latestRevision === revision) return { latestRevision, isOutdated: false };
  if (source.lacksHistory === true) return { latestRevision, isOutdated: true };
  const left = new Map<bigint, number>();
  let keys = 0;
  for await (const entries of source.pages(latestRevision, true)) {
    for (const { record } of entries) {
      if (record.modRevision > revision) return { latestRevision, isOutdated: true };
      left.set(record.lease, (left.get(record.lease) ?? 0) + 1);
    }
    keys += entries.length;
    onProgress("compared", keys, total);
  }
  const shrunk = [...held]
    .filter(([lease, { keys }]) => left.get(lease) !== keys)
    .map(([id]) => id);
  const isOutdated = shrunk.includes(0n) || (await source.ttlsMs(shrunk)).size > 0;
  return { latestRevision, isOutdated };
}

function keyName(key: Uint8Array): string {
  const shown = Buffer.from(key.subarray(0, KEY_BYTES_SHOWN_MAX)).toString();
  return `the key ${printable(JSON.stringify(shown))}${key.length > KEY_BYTES_SHOWN_MAX ? "…" : ""}`;
}

class Problems {
  readonly #shown: string[] = [];
  #count = 0;

  add(problem: string | undefined, subject: () => string): void {
    if (problem !== undefined && ++this.#count <= PROBLEMS_SHOWN_MAX)
      this.#shown.push(`${subject()}: ${problem}`);
  }

  throwIfAny(): void {
    if (this.#count === 0) return;
    const more = this.#count - this.#shown.length;
    const lines = more === 0 ? this.#shown : [...this.#shown, `and ${more} more`];
    throw new CaucusError(
      "invalid_argument",
      `the source has more than Caucus allows:\n  ${lines.join("\n  ")}`,
    );
  }
}
