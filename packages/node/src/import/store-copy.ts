/** Builds the first node of a new cluster from the keys of another store, which may change meanwhile. */
import { CaucusError, latin1, printable } from "@caucus/base";
import {
  type AuthRecord,
  compareBytes,
  digestedBytes,
  getRecord,
  ImportedState,
  importCommand,
  KEY_BYTES_MAX,
  type KeyRecord,
  KNOWN_STATE_LEVEL,
  LEASE_TTL_MIN_MS,
  PendingState,
  type RegistryCommand,
  type RetentionPolicy,
  readRegistryHead,
} from "@caucus/kv";
import type { OpenedStorage } from "@caucus/storage";
import { ClusterBuilder, type NewCluster } from "../backup/cluster-builder.ts";
import { keyName, Problems } from "./problems.ts";

/** A put or, without a record, a deletion. */
export interface KeyChange {
  readonly key: Uint8Array;
  readonly record: KeyRecord | undefined;
}

export interface SourceRights {
  /** Whatever a record names comes before it. */
  readonly records: readonly AuthRecord[];
  /** Whether the source may keep clients out. The directory then starts only with a secret. */
  readonly isGuarded?: boolean;
  /** How much history the source keeps, if it is known to compact by itself. */
  readonly retention?: RetentionPolicy | undefined;
}

/** What a store has besides its keys. */
export interface SourceOfRest {
  leases(): Promise<readonly bigint[]>;
  /** The time for which each lease was granted. Those that have ended are left out. */
  ttlsMs(leases: readonly bigint[]): Promise<ReadonlyMap<bigint, number>>;
  /** The commands that make its nodes, instances and checks. */
  readonly registrations?: readonly RegistryCommand[];
  rights?(): Promise<SourceRights>;
}

/** The same, once it is read and known to fit. */
export interface Rest extends SourceRights {
  readonly level: number;
  readonly leases: readonly { readonly lease: bigint; readonly ttlMs: number }[];
  readonly registrations: readonly RegistryCommand[];
}

/** The keys of each lease, and under 0 those without one. */
export type Held = ImportedState["held"];

/** @throws CaucusError `invalid_argument` with all that does not fit, also the `problems` so far */
export async function readRest(
  source: SourceOfRest,
  held: Held,
  problems: Problems,
  level: number = KNOWN_STATE_LEVEL,
): Promise<Rest> {
  const { isGuarded = false, records = [], retention } = (await source.rights?.()) ?? {};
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
  const registrations = source.registrations ?? [];
  const rest = { level, isGuarded, records, retention, leases, registrations };
  const draft = new PendingState({ get: () => undefined, scan: () => [] });
  const imported = new ImportedState();
  imported.level = level;
  imported.begin(draft, 1, []);
  putRest(draft, rest, problems);
  problems.throwIfAny();
  return rest;
}

function putRest(
  state: PendingState,
  rest: Pick<Rest, "records" | "registrations"> & Partial<Rest>,
  problems: Problems,
): void {
  const { records, registrations, retention } = rest;
  if (retention !== undefined)
    problems.add(
      importCommand(state, { kind: "set-retention", ...retention }),
      () => "the retention",
    );
  for (const command of registrations) {
    const node = "node" in command ? command.node : command.definition.name;
    problems.add(importCommand(state, command), () => `the node ${printable(node)}`);
  }
  for (const record of records) {
    const problem = importCommand(state, { kind: "put-auth-record", record });
    problems.add(problem, () => `the ${record.kind} ${printable(record.name)}`);
  }
}

export class StoreCopy {
  readonly #storage: OpenedStorage;
  readonly #builder: ClusterBuilder;
  readonly #imported = new ImportedState();
  /** The keys that are too large, with the reason. A later change may mend that. */
  readonly #unfit = new Map<string, string>();

  private constructor(storage: OpenedStorage) {
    this.#storage = storage;
    this.#builder = new ClusterBuilder(storage);
  }

  static async begin(storage: OpenedStorage): Promise<StoreCopy> {
    const copy = new StoreCopy(storage);
    await copy.#builder.install({ index: 1, term: 1 });
    return copy;
  }

  get held(): Held {
    return this.#imported.held;
  }

  get keys(): number {
    return [...this.held.values()].reduce((sum, { keys }) => sum + keys, this.#unfit.size);
  }

  /**
   * Stores the changes, and reads them back. `follows` is told what each key had before, unless that
   * was too large to be stored.
   */
  async change(
    changes: readonly KeyChange[],
    follows?: (change: KeyChange, before: Omit<KeyRecord, "value"> | undefined) => void,
  ): Promise<void> {
    const latest = new Map<string, KeyChange>();
    await this.#builder.change((state) => {
      for (const change of changes) {
        const [{ key, record }, name] = [change, latin1(change.key)];
        const problem = record && ImportedState.keyProblem({ key, record });
        const wasUnfit = this.#unfit.delete(name);
        if (problem !== undefined) this.#unfit.set(name, problem);
        if (key.length === 0 || key.length > KEY_BYTES_MAX) continue;
        const stored = problem === undefined ? record : undefined;
        const before = this.#imported.changeKey(state, key, stored);
        if (!wasUnfit) follows?.(change, before);
        latest.set(name, { key, record: stored });
      }
    });
    for (const { key, record } of latest.values()) {
      if (compareBytes(bytesOf(key, this.recordOf(key)), bytesOf(key, record)) !== 0)
        throw new CaucusError("internal", `the copy of ${keyName(key)} differs from the source`);
    }
  }

  recordOf(key: Uint8Array): KeyRecord | undefined {
    return key.length > KEY_BYTES_MAX ? undefined : getRecord(this.#storage.stateStore, key);
  }

  /** What does not fit of the keys as they are now. */
  problems(): Problems {
    const problems = new Problems();
    for (const [name, problem] of this.#unfit)
      problems.add(problem, () => keyName(Buffer.from(name, "latin1")));
    return problems;
  }

  /** Takes a time that depends on the leases, rights and services, but not on the other keys. */
  async finish(cluster: bigint, revision: number, rest: Rest): Promise<NewCluster> {
    const problems = this.problems();
    await this.#builder.change((state) => {
      this.#imported.level = rest.level;
      this.#imported.begin(state, revision, rest.leases);
      putRest(state, rest, problems);
      problems.throwIfAny();
      this.#imported.queueClaims(state);
    });
    const created = await this.#builder.finish(cluster.toString(16).padStart(32, "0"), false);
    const { identity, stateStore } = this.#storage;
    if (rest.isGuarded === true) await identity.guard?.();
    // A registration that is stored as it was given changes nothing the second time.
    const again = new PendingState(stateStore);
    putRest(again, { records: [], registrations: rest.registrations }, problems);
    if (readRegistryHead(again).index === readRegistryHead(stateStore).index) return created;
    throw new CaucusError("internal", "the copy of the services differs from those of the source");
  }
}

function bytesOf(key: Uint8Array, record: KeyRecord | undefined): Uint8Array {
  return digestedBytes(record === undefined ? [] : [{ key, record }]);
}
