/** Makes the scheduled backups of a member, reads them back, and deletes old ones. */
import { createReadStream } from "node:fs";
import { readdir, rename, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, type Logger } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import {
  type BackupManifest,
  type BackupStatus,
  makeDirectory,
  type RunningNode,
  readBackup,
  readManifest,
  STATE_LEVEL,
} from "@caucus/node";
import { readOrigins } from "@caucus/node/internal";
import { systemCode } from "../../framework/command/exit-codes.ts";
import type { BackupSettings } from "../../options/backup-schema.ts";
import { runBackupCommand } from "./backup-command.ts";
import { saveBackup } from "./backup-file.ts";
import {
  abandonedFile,
  backupName,
  isBackupDue,
  isProofDue,
  previousFile,
  type ScheduleView,
  surplusFiles,
} from "./schedule-rules.ts";

const LOOK_EVERY_MS = 250;
const LIST_EVERY_MS = 60_000;

export class BackupSchedule {
  readonly #settings: BackupSettings;
  readonly #node: Pick<RunningNode, "access" | "backups" | "service">;
  readonly #logger: Logger;
  readonly #label: number;
  readonly #stopping = new AbortController();
  #warning: string | undefined;
  #nextListMs = 0;

  constructor(
    settings: BackupSettings,
    node: Pick<RunningNode, "access" | "backups" | "service">,
    logger: Logger,
  ) {
    this.#settings = settings;
    this.#node = node;
    this.#logger = logger;
    this.#label = node.service.status().label;
    void this.#run();
  }

  /** Waits for nothing, because the directory may hang. A backup in progress ends with the node. */
  stop(): void {
    this.#stopping.abort();
  }

  warnings(): readonly string[] {
    return this.#warning === undefined ? [] : [this.#warning];
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await this.#look().catch((thrown) => {
        this.#logger.debug(
          `the status of backups can't be changed now: ${CaucusError.from(thrown).message}`,
        );
      });
      await sleep(LOOK_EVERY_MS, undefined, { ref: false });
    }
  }

  async #look(): Promise<void> {
    const { access, backups, service } = this.#node;
    if (performance.now() >= this.#nextListMs) await this.#warnOfAbandoned();
    const view: ScheduleView = { ...this.#settings, label: this.#label, nowMs: access.dateMs() };
    if (isProofDue(backups.status(), view)) {
      await access.catchUp();
      const status = backups.status();
      if (isProofDue(status, view))
        await this.#record(`read back ${status.file}`, this.#prove(status, view));
    } else if (
      isBackupDue(backups.status(), view) &&
      service.status().stateLevel >= STATE_LEVEL.backupStatus
    ) {
      const claim = { everyMs: view.everyMs, attemptedAtMs: view.nowMs, attemptedBy: view.label };
      const isOwn = await backups.changeStatus((status) =>
        isBackupDue(status, view) ? claim : undefined,
      );
      if (isOwn)
        await this.#record(`save a backup in ${this.#settings.directory}`, this.#save(view));
    }
  }

  /** After the loss of all disks, a cluster starts empty and ready. Only its backups show the loss. */
  async #warnOfAbandoned(): Promise<void> {
    const { access, service } = this.#node;
    const { directory, everyMs } = this.#settings;
    const { cluster } = service.status();
    if (cluster === undefined) return;
    // A member that has just joined does not yet know from which clusters its own was restored.
    await access.catchUp();
    this.#nextListMs = performance.now() + Math.min(everyMs, LIST_EVERY_MS);
    // The next backup reports a directory that can't be read.
    const names = await readdir(directory).catch(() => []);
    const name = abandonedFile(names, cluster, readOrigins(access.view().state));
    const warning =
      name &&
      `--backup-dir has backups of an earlier cluster, from which this one was not restored; if data was lost, restore ${name}, and otherwise move them away`;
    if (warning !== undefined && warning !== this.#warning)
      this.#logger.warn(warning, { directory });
    this.#warning = warning;
  }

  async #record(task: string, work: Promise<Partial<BackupStatus>>): Promise<void> {
    const outcome = await work.catch((thrown) =>
      withDenial(CaucusError.from(thrown).message, thrown),
    );
    if (this.#stopping.signal.aborted) return;
    const change = typeof outcome === "string" ? this.#failure(`${task}: ${outcome}`) : outcome;
    await this.#node.backups.changeStatus(({ failures }) =>
      change.error ? { ...change, failures: failures + 1 } : change,
    );
  }

  async #save({ label, nowMs }: ScheduleView): Promise<Partial<BackupStatus>> {
    const { directory, keep } = this.#settings;
    await makeDirectory(directory);
    const backup = await this.#node.backups.open();
    const file = join(directory, backupName(backup.manifest));
    const { bytes, notCompared, revision } = await saveBackup(
      backup.bytes,
      file,
      this.#stopping.signal,
    ).finally(backup.close);
    this.#logger.info("saved a backup", { file, bytes, notCompared });
    await this.#runCommand(file, backup.manifest);
    const saved = { succeededAtMs: nowMs, label, file, revision, bytes };
    const damage = await this.#setDamagedAside(backup.manifest);
    let hasWayBack = false;
    for (const name of surplusFiles(await readdir(directory), backup.manifest, keep)) {
      if (!hasWayBack && (await this.#isOfEarlierLevel(name, backup.manifest))) {
        hasWayBack = true;
        continue;
      }
      await rm(join(directory, name), { force: true }).catch((error: Error) => {
        this.#logger.warn(withDenial(`an old backup can't be deleted: ${error.message}`, error));
      });
    }
    return { ...saved, ...(damage === undefined ? { error: "" } : this.#failure(damage)) };
  }

  /**
   * A failed attempt is repeated each minute. Its file replaces that of the failure before, so that an
   * outage of the command neither fills the disk nor pushes out older backups.
   */
  async #runCommand(file: string, { cluster }: BackupManifest): Promise<void> {
    const { command, directory } = this.#settings;
    const unsent = join(directory, `caucus-${cluster}.unsent`);
    try {
      if (command) await runBackupCommand(command, file, this.#logger, this.#stopping.signal);
    } catch (thrown) {
      // The command may have removed the file, and its own failure says more.
      await rename(file, unsent).catch(() => {});
      throw thrown;
    }
    await rm(unsent, { force: true });
  }

  /** N261: only such a backup leads back to the version before an upgrade. */
  async #isOfEarlierLevel(name: string, newest: BackupManifest): Promise<boolean> {
    if (!name.endsWith(".backup")) return false;
    return await readManifest(createReadStream(join(this.#settings.directory, name))).then(
      ({ stateLevel }) => stateLevel < newest.stateLevel,
      (thrown: unknown) => {
        // A passing failure, such as a lack of file descriptors, must not cost that backup.
        if (!/^(|EACCES|EIO|EISDIR|ENOENT)$/.test(systemCode(thrown) ?? "")) throw thrown;
        return false;
      },
    );
  }

  /**
   * A new file is read back from the system's cache, so damage on the disk shows only later. Each is
   * therefore read again when the next one is there, and stops counting as one of those to keep if it
   * is damaged. Returns the failure to report, unless the weekly reading has reported it.
   */
  async #setDamagedAside(newest: BackupManifest): Promise<string | undefined> {
    const { directory } = this.#settings;
    const name = previousFile(await readdir(directory), newest);
    if (name === undefined) return undefined;
    const path = join(directory, name);
    try {
      await readBackup(createReadStream(path, { signal: this.#stopping.signal }));
      return undefined;
    } catch (thrown) {
      const { code, message } = CaucusError.from(thrown);
      // Another member's file may be closed to this one, or in the format of a later version.
      if (code !== "internal" || (systemCode(thrown) ?? "EIO") !== "EIO") {
        this.#logger.warn(`the backup before this one can't be checked: ${message}`);
        return undefined;
      }
      await rename(path, join(directory, `caucus-${newest.cluster}.damaged`));
      const isKnown = this.#node.backups.status().error.includes(`read back ${path}:`);
      return isKnown ? undefined : `read back ${path}: ${message}`;
    }
  }

  #failure(what: string): Partial<BackupStatus> {
    const error = `node ${this.#label} could not ${what}`;
    this.#logger.error(error);
    return { error, failedAtMs: this.#node.access.dateMs() };
  }

  async #prove({ file }: BackupStatus, { nowMs }: ScheduleView): Promise<Partial<BackupStatus>> {
    // The status comes from other members too, so it never leads out of the directory.
    const path = join(this.#settings.directory, basename(file));
    await readBackup(createReadStream(path, { signal: this.#stopping.signal }));
    this.#logger.info("read a backup back, and it is intact", { file });
    return { verifiedAtMs: nowMs };
  }
}
