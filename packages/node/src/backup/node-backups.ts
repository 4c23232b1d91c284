/** Makes backups of a running member, and keeps their status in the cluster. */
import { assert, CaucusError } from "@caucus/base";
import { BACKUP_TEXT_LENGTH_MAX, type BackupStatus, readBackupStatus } from "@caucus/kv";
import type { MemberApi } from "../api/member-api.ts";
import type { ReadOptions } from "../api/request-options.ts";
import type { AccessControl } from "../auth/access-control.ts";
import { type BackupSource, openBackupSource } from "../readers/backup-pages.ts";
import { PinnedSnapshot } from "../replica/pinned-snapshot.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { BackupManifest } from "./backup-format.ts";
import { Witnesses, type WitnessParts } from "./witnesses.ts";
import { readPages, writeBackup } from "./write-backup.ts";

/** Enough for a scheduled backup and one of an operator. */
const OPEN_MAX = 2;
/** How long storage may take to show in a snapshot what has been applied, in ms. */
const SNAPSHOT_WAIT_MS = 5_000;

export interface OpenBackup {
  readonly manifest: BackupManifest;
  /** Can be read once. Throws CaucusError after a last frame that has the same message. */
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Call this however the reading has ended. If it has not, it fails for this reason. */
  close(why?: string): void;
}

/** Returns the fields to change, or undefined to leave the status as it is. */
export type StatusChange = (status: BackupStatus) => Partial<BackupStatus> | undefined;

export interface NodeBackupsParts extends NodeContext, Pick<WitnessParts, "active"> {
  readonly service: Pick<MemberApi, "completeHistory" | "history" | "status">;
  readonly access: Pick<AccessControl, "catchUp" | "dateMs" | "writeAsMember">;
}

interface BackupOptions extends Pick<ReadOptions, "consistency" | "timeoutMs"> {
  /** The request that asks for the backup. */
  readonly context?: ReadOptions["context"];
}

/** What the edges use. It checks no rights. */
export type Backups = Pick<NodeBackups, keyof NodeBackups>;

export class NodeBackups {
  readonly #parts: NodeBackupsParts;
  #pinned: readonly PinnedSnapshot<BackupSource>[] = [];

  constructor(parts: NodeBackupsParts) {
    this.#parts = parts;
  }

  /** Fails like a read, or with `overloaded`. */
  async open(options: BackupOptions = {}): Promise<OpenBackup> {
    const { access, self, service } = this.#parts;
    const createdAtMs = access.dateMs();
    const isLocal = options.consistency === "local";
    // Nobody can compare the keys of a deletion that is open, so only a local backup does not wait for its end.
    await (isLocal ? service.history(options) : service.completeHistory(options));
    const { appliedIndex, cluster, configuration, leader, version } = service.status();
    assert(cluster !== undefined, "a node without a cluster serves no reads");
    if (appliedIndex === 0) throw new CaucusError("unavailable", "this node has no data yet");
    const snapshot = await this.#snapshotWith(appliedIndex);
    const pinned = this.#pin(snapshot);
    const { dateMs, deletion, level: stateLevel, revision } = snapshot.counters;
    const manifest: BackupManifest = {
      cluster,
      label: self.label,
      version,
      createdAtMs,
      isLocal,
      completeUntilMs: isLocal ? dateMs : createdAtMs,
      revision,
      ...snapshot.position,
      stateLevel,
      ...(deletion && { openDeletion: deletion.revision }),
    };
    // The leader comes first, because it has just answered and is never behind.
    const others = configuration.members
      .filter(({ key }) => key !== self.key)
      .sort((a, b) => Number(b.key === leader?.key) - Number(a.key === leader?.key));
    const bytes = writeBackup(
      manifest,
      readPages(pinned),
      new Witnesses(this.#parts, manifest, others),
    );
    return { manifest, bytes, close: (why) => pinned.close(why) };
  }

  /** The date by which backups are dated. */
  dateMs(): number {
    return this.#parts.access.dateMs();
  }

  /** From what this node has applied. */
  status(): BackupStatus {
    return readBackupStatus(this.#parts.state);
  }

  /**
   * Asks `change` again whenever another member was faster. Returns whether the status was changed.
   * Fails like a write.
   */
  async changeStatus(change: StatusChange): Promise<boolean> {
    const { access } = this.#parts;
    for (;;) {
      await access.catchUp();
      const before = this.status();
      const changes = change(before);
      if (changes === undefined) return false;
      const status = { ...before, ...changes, version: before.version + 1 };
      status.error = status.error.slice(0, BACKUP_TEXT_LENGTH_MAX);
      const { result } = await access.writeAsMember({ kind: "set-backup-status", status });
      if (result.kind === "done" && result.count === 1) return true;
    }
  }

  /** A snapshot lacks what is still on its way to storage, and that may be acknowledged already. */
  async #snapshotWith(index: number): Promise<BackupSource> {
    const { clock, signal, sleep } = this.#parts;
    const endMs = clock.monotonicMs() + SNAPSHOT_WAIT_MS;
    while (!signal.aborted && clock.monotonicMs() < endMs) {
      const snapshot = await openBackupSource(this.#parts);
      if (snapshot.position.index >= index) return snapshot;
      snapshot.close();
      await sleep(1);
    }
    throw new CaucusError(
      "unavailable",
      "the disk of this node has not taken the latest writes yet; use another node",
    );
  }

  #pin(snapshot: BackupSource): PinnedSnapshot<BackupSource> {
    const open = this.#pinned.filter(({ isOpen }) => isOpen);
    if (open.length >= OPEN_MAX) {
      snapshot.close();
      throw CaucusError.overloaded(`a node makes at most ${OPEN_MAX} backups at once`);
    }
    const pinned = new PinnedSnapshot(this.#parts, snapshot);
    this.#pinned = [...open, pinned];
    return pinned;
  }
}
