/** Makes backups of a running member, and keeps their status in the cluster. */
import { assert, CaucusError } from "@caucus/base";
import {
  BACKUP_TEXT_LENGTH_MAX,
  type BackupStatus,
  readAppliedPosition,
  readBackupStatus,
  readCounters,
  type StateStore,
} from "@caucus/kv";
import type { AccessControl } from "../auth/access-control.ts";
import type { KvService, ReadOptions } from "../kv-service.ts";
import type { NodeContext } from "../node-context.ts";
import { SnapshotPool } from "../snapshots/snapshot-pool.ts";
import type { BackupManifest } from "./backup-format.ts";
import { readPages, type Turns } from "./read-pages.ts";
import { Witnesses } from "./witnesses.ts";
import { writeBackup } from "./write-backup.ts";

/** Enough for a scheduled backup and one of an operator. */
const OPEN_MAX = 2;

export interface OpenBackup {
  readonly manifest: BackupManifest;
  /** Can be read once. Throws CaucusError after a last frame that has the same message. */
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Call this however the reading has ended. If it has not, it fails for this reason. */
  close(why?: string): void;
}

/** Returns the fields to change, or undefined to leave the status as it is. */
export type StatusChange = (status: BackupStatus) => Partial<BackupStatus> | undefined;

export interface NodeBackupsParts extends NodeContext, Turns {
  readonly state: StateStore;
  readonly service: Pick<KvService, "history" | "status">;
  readonly access: Pick<AccessControl, "catchUp" | "dateMs" | "writeAsMember">;
}

/** What the edges use. It checks no rights. */
export type Backups = Pick<NodeBackups, keyof NodeBackups>;

export class NodeBackups {
  readonly #parts: NodeBackupsParts;
  readonly #snapshots: SnapshotPool;

  constructor(parts: NodeBackupsParts) {
    this.#parts = parts;
    this.#snapshots = new SnapshotPool(parts, parts.state, { max: OPEN_MAX, of: "backups" });
  }

  /** Fails like a read, or with `overloaded`. */
  async open(options: Pick<ReadOptions, "consistency" | "timeoutMs"> = {}): Promise<OpenBackup> {
    const { access, self, service } = this.#parts;
    const createdAtMs = access.dateMs();
    await service.history(options);
    const { appliedIndex, cluster, configuration, leader, version } = service.status();
    assert(cluster !== undefined, "a node without a cluster serves no reads");
    if (appliedIndex === 0) throw new CaucusError("unavailable", "this node has no data yet");
    const pinned = await this.#snapshots.open();
    const { dateMs, level: stateLevel, revision } = pinned.read(readCounters);
    const isLocal = options.consistency === "local";
    const manifest: BackupManifest = {
      ...{ cluster, label: self.label, version, createdAtMs, isLocal },
      completeUntilMs: isLocal ? dateMs : createdAtMs,
      ...{ revision, ...pinned.read(readAppliedPosition), stateLevel },
    };
    // The leader comes first, because it has just answered and is never behind.
    const others = configuration.members
      .filter(({ key }) => key !== self.key)
      .sort((a, b) => Number(b.key === leader?.key) - Number(a.key === leader?.key));
    const bytes = writeBackup(
      manifest,
      readPages(this.#parts, pinned),
      new Witnesses(this.#parts, manifest, others),
    );
    return { manifest, bytes, close: (why) => pinned.close(why) };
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
}
