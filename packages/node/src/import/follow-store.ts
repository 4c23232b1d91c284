/**
 * N183: copies a store while its clients work. The copy has the keys below a cursor as they were at one
 * revision. Reading a page moves the cursor, and the store's events move the revision. So each page is
 * of a recent revision, and a compaction overtakes only an import that has stood still.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { compareBytes, type KeyEntry, type KeyRecord } from "@caucus/kv";
import { createStorage, type StagingOptions } from "@caucus/storage";
import type { Approvals, Imported, ImportSource } from "./import-store.ts";
import { keyName } from "./problems.ts";
import { type KeyChange, readRest, type SourceOfRest, StoreCopy } from "./store-copy.ts";

const LOOK_EVERY_MS = 200;
const PREPARE_EVERY_MS = 5_000;
/** The source must not be written to for this long before the import believes that its writers have stopped. */
const QUIET_MS = 1_000;
const BATCH_BYTES: number = 4 * 1_024 * 1_024;
const LATE_KEYS_MAX = 10;

export interface FollowedSource extends SourceOfRest {
  /** With `at`, the keys are counted at that revision. */
  head(at?: number): ReturnType<ImportSource["head"]>;
  /** Like that of `head`, without counting. */
  revision(): Promise<number>;
  /** The next keys from `from` on. `next` is undefined after the last. */
  page(
    from: Uint8Array,
    revision: number,
  ): Promise<{ readonly entries: readonly KeyEntry[]; readonly next: Uint8Array | undefined }>;
  /** All changes of one or more revisions that follow `after`, and the last of those revisions. */
  changesAfter(
    after: number,
  ): Promise<{ readonly changes: readonly KeyChange[]; readonly revision: number }>;
  /** Makes `rights` read anew, and reads ahead whatever would make that slow. */
  prepare(): Promise<unknown>;
}

export type FollowState =
  | {
      readonly kind: "copying";
      readonly keys: number;
      readonly total: number;
      readonly behind: number;
    }
  | { readonly kind: "following"; readonly revision: number; readonly behind: number }
  /** The writers were said to have stopped, but have not. The import goes on following. */
  | { readonly kind: "written"; readonly keys: readonly string[] };

export interface FollowOptions extends Approvals {
  /** The state level of the copy. Default: the newest. */
  readonly level?: number | undefined;
  readonly signal: AbortSignal;
  onState(state: FollowState): void;
  /** Whether the operator has said, since the last call, that the writers have stopped. */
  takeWord(): boolean;
}

/** There is no digest, whose time would grow with the keys. */
export type Followed = Omit<Imported, "digest">;

/** @throws CaucusError like `importStore` */
export function followStore(
  source: FollowedSource,
  target: StagingOptions,
  options: FollowOptions,
): Promise<Followed> {
  return createStorage(target, async (storage) => {
    await options.approveStart?.();
    const follower = new Follower(source, await StoreCopy.begin(storage), options);
    await follower.copyKeys();
    for (;;) {
      await follower.followUntilWord();
      const followed = await follower.finish();
      if (followed === undefined) continue;
      await options.approveCopy?.(followed);
      return followed;
    }
  });
}

class Follower {
  readonly #source: FollowedSource;
  readonly #copy: StoreCopy;
  readonly #options: FollowOptions;
  #cursor: Uint8Array | undefined = new Uint8Array(0);
  #revision = 0;

  constructor(source: FollowedSource, copy: StoreCopy, options: FollowOptions) {
    this.#source = source;
    this.#copy = copy;
    this.#options = options;
  }

  async copyKeys(): Promise<void> {
    const { keys: total, revision } = await this.#source.head();
    this.#revision = revision;
    while (this.#cursor !== undefined) {
      const { entries, next } = await this.#source.page(this.#cursor, this.#revision);
      await this.#copy.change(entries);
      this.#cursor = next;
      const behind = await this.#catchUp();
      this.#options.onState({ kind: "copying", keys: this.#copy.keys, total, behind });
    }
    // Whatever does not fit must show while the writers still run.
    await readRest(this.#source, this.#copy.held, this.#copy.problems(), this.#options.level);
    await this.#compareCounts();
  }

  async followUntilWord(): Promise<void> {
    const { onState, signal, takeWord } = this.#options;
    for (let preparedMs = performance.now(); !takeWord(); ) {
      const behind = await this.#catchUp();
      this.#copy.problems().throwIfAny();
      onState({ kind: "following", revision: this.#revision, behind });
      if (performance.now() - preparedMs > PREPARE_EVERY_MS) {
        await this.#source.prepare();
        preparedMs = performance.now();
      }
      await sleep(LOOK_EVERY_MS, undefined, { signal });
    }
  }

  /** Undefined if the source is still written to. */
  async finish(): Promise<Followed | undefined> {
    const { onState, signal } = this.#options;
    const quiet = sleep(QUIET_MS, undefined, { signal }).catch(() => {});
    await this.#catchUp();
    const late = new LateChanges();
    const { cluster } = await this.#compareCounts(late);
    await Promise.all([quiet, this.#source.prepare()]);
    await this.#catchUp(late);
    const rest = await readRest(
      this.#source,
      this.#copy.held,
      this.#copy.problems(),
      this.#options.level,
    );
    const keys = await late.writtenKeys(this.#source);
    if (keys.length > 0) {
      onState({ kind: "written", keys });
      return undefined;
    }
    const sourceRevision = this.#revision;
    const created = await this.#copy.finish(cluster, sourceRevision, rest);
    const latestRevision = await this.#source.revision();
    const leases = rest.leases.length;
    const isOutdated = await this.#wasWritten(sourceRevision, latestRevision);
    return { sourceRevision, keys: this.#copy.keys, leases, latestRevision, isOutdated, created };
  }

  async #wasWritten(after: number, latest: number): Promise<boolean> {
    const late = new LateChanges();
    for (let at = after; at < latest; ) {
      const { changes, revision } = await this.#source.changesAfter(at);
      for (const change of changes) late.add(change, this.#copy.recordOf(change.key));
      at = revision;
    }
    return (await late.writtenKeys(this.#source)).length > 0;
  }

  async #compareCounts(late?: LateChanges): ReturnType<FollowedSource["head"]> {
    await this.#catchUp(late);
    const head = await this.#source.head(this.#revision);
    if (head.keys === this.#copy.keys) return head;
    const counts = `${head.keys} keys at revision ${this.#revision}, but the copy has ${this.#copy.keys}`;
    throw new CaucusError("internal", `the source has ${counts}`);
  }

  /** Takes all revisions that the source has now. Returns how many those were. */
  async #catchUp(late?: LateChanges): Promise<number> {
    const latest = await this.#source.revision();
    const [behind, cursor] = [Math.max(0, latest - this.#revision), this.#cursor];
    while (this.#revision < latest) {
      const batch: KeyChange[] = [];
      for (let bytes = 0; bytes < BATCH_BYTES && this.#revision < latest; ) {
        const { changes, revision } = await this.#source.changesAfter(this.#revision);
        for (const change of changes) {
          // A later page brings the others.
          if (cursor === undefined || compareBytes(change.key, cursor) < 0) batch.push(change);
          bytes += change.key.length + (change.record?.value.length ?? 0);
        }
        this.#revision = revision;
      }
      await this.#copy.change(batch, (change, before) => {
        requireSuccessor(change, before);
        late?.add(change, before);
      });
    }
    return behind;
  }
}

type Head = Omit<KeyRecord, "value"> | undefined;

/** A change that was missed shows in the next one of its key. */
function requireSuccessor({ key, record }: KeyChange, before: Head): void {
  const isNext =
    record === undefined
      ? before !== undefined
      : record.version === (before?.version ?? 0) + 1 &&
        record.createRevision === (before?.createRevision ?? record.modRevision);
  if (!isNext) throw new CaucusError("internal", `the copy has missed a change of ${keyName(key)}`);
}

/** Tells writes from the ends of leases, which go on when all writers have stopped. */
class LateChanges {
  readonly #written = new Set<string>();
  /** A key that was deleted, for each lease. */
  readonly #deleted = new Map<bigint, string>();

  add({ key, record }: KeyChange, before: Head): void {
    const lease = record === undefined ? (before?.lease ?? 0n) : 0n;
    if (lease !== 0n) this.#deleted.set(lease, keyName(key));
    else if (this.#written.size < LATE_KEYS_MAX) this.#written.add(keyName(key));
  }

  async writtenKeys(source: SourceOfRest): Promise<readonly string[]> {
    const alive = await source.ttlsMs([...this.#deleted.keys()]);
    const deleted = [...alive.keys()].map((lease) => this.#deleted.get(lease) ?? "");
    return [...this.#written, ...deleted].slice(0, LATE_KEYS_MAX);
  }
}
