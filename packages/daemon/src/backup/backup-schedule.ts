/** Makes the scheduled backups of a member, reads them back, and deletes old ones. */
import { createReadStream } from "node:fs";
import { readdir, rename, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, type Logger } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import { systemCode } from "@caucus/cli-base";
import {
  type BackupManifest,
  type BackupStatus,
  makeDirectory,
  type RunningNode,
  readBackup,
  readManifest,
  readOrigins,
  STATE_LEVEL,
  saveBackup,
} from "@caucus/node";
import type { BackupCommand, BackupSettings } from "../options/backup-schema.ts";
import { runBackupCommand } from "./backup-command.ts";
import {
  abandonedFile,
  backupName,
  isBackupDue,
  isCommandDue,
  isProofDue,
  isRecent,
  previousFile,
  type ScheduleView,
  SEND,
  surplusFiles,
  unsentFiles,
} from "./schedule-rules.ts";
import { renameUnsentFiles, type Sending, sendBackups } from "./unsent-backups.ts";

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
    await renameUnsentFiles(this.#settings.directory, this.#logger);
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
    } else if (isCommandDue(backups.status(), view)) await this.#repeatCommand(view);
  }

  async #repeatCommand(view: ScheduleView): Promise<void> {
    const { access, backups } = this.#node;
    const { command, directory } = this.#settings;
    await access.catchUp();
    const status = backups.status();
    if (command === undefined || !isCommandDue(status, view)) return;
    await this.#record(
      `save a backup in ${directory}`,
      this.#send(command, status),
      ({ attemptedAtMs }) => attemptedAtMs === status.attemptedAtMs,
    );
  }

  /** The founders of this cluster may not have seen the directory, or it was mounted later. */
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

  /** The outcome is dropped unless `isCurrent`, which keeps it from passing for that of a later attempt. */
  async #record(
    task: string,
    work: Promise<Partial<BackupStatus>>,
    isCurrent: (status: BackupStatus) => boolean = () => true,
  ): Promise<void> {
    const outcome = await work.catch((thrown) =>
      withDenial(CaucusError.from(thrown).message, thrown),
    );
    if (this.#stopping.signal.aborted) return;
    const change = typeof outcome === "string" ? this.#failure(`${task}: ${outcome}`) : outcome;
    await this.#node.backups.changeStatus((status) => {
      if (!isCurrent(status)) return undefined;
      return change.error ? { ...change, failures: status.failures + 1 } : change;
    });
  }

  async #save(view: ScheduleView): Promise<Partial<BackupStatus>> {
    const { label, nowMs } = view;
    const attempt = { attemptedAtMs: nowMs, attemptedBy: label };
    const { command, directory } = this.#settings;
    await makeDirectory(directory);
    // Another member may fail each minute. A new file for each of its failures would push out the old ones.
    if (command && (await this.#unsent()).some((name) => isRecent(name, view)))
      return await this.#send(command, attempt);
    const backup = await this.#node.backups.open();
    const file = join(directory, backupName(backup.manifest));
    const { bytes, notCompared, revision } = await saveBackup(
      backup.bytes,
      file,
      this.#stopping.signal,
    ).finally(backup.close);
    this.#logger.info("saved a backup", { file, bytes, notCompared });
    const saved = command
      ? await this.#send(command, attempt, basename(file))
      : { succeededAtMs: nowMs, label, file, revision, bytes, error: "" };
    // While the command fails, the status still names an older file.
    const good = basename(saved.file ?? this.#node.backups.status().file);
    const damage = await this.#setDamagedAside(backup.manifest);
    await this.#deleteSurplus(backup.manifest, good);
    return damage === undefined ? saved : { ...saved, ...this.#failure(damage) };
  }

  async #deleteSurplus(newest: BackupManifest, good: string): Promise<void> {
    const { directory, keep } = this.#settings;
    let hasWayBack = false;
    for (const name of surplusFiles(await readdir(directory), newest, keep)) {
      try {
        if (!hasWayBack && (await this.#isOfEarlierLevel(name, newest))) hasWayBack = true;
        else if (name !== good) await rm(join(directory, name), { force: true });
      } catch (thrown) {
        const { message } = CaucusError.from(thrown);
        this.#logger.warn(withDenial(`the old backup ${name} stays: ${message}`, thrown));
      }
    }
  }

  /** Runs the command on the backups that wait for it. `newest` has just been saved. */
  async #send(
    command: BackupCommand,
    attempt: Sending["attempt"],
    newest?: string,
  ): Promise<Partial<BackupStatus>> {
    const { backups } = this.#node;
    const { directory } = this.#settings;
    const older = await this.#unsent();
    const names = newest === undefined ? older : [...older.filter((one) => one !== newest), newest];
    if (names.length === 0) throw new Error("the file that waited for --backup-command has gone");
    const { failure, sent } = await sendBackups({
      directory,
      names,
      attempt,
      canSkip: newest !== undefined,
      run: (file) => runBackupCommand(command, file, this.#logger, this.#stopping.signal),
      isSuperseded: () => backups.status().attemptedAtMs > attempt.attemptedAtMs,
    });
    this.#stopping.signal.throwIfAborted();
    if (failure === undefined) return sent;
    const what = `${SEND} ${failure}. Backups are still saved in ${directory}`;
    return { ...sent, ...this.#failure(what) };
  }

  async #unsent(): Promise<readonly string[]> {
    const { backups, service } = this.#node;
    const names = await readdir(this.#settings.directory);
    return unsentFiles(names, service.status().cluster ?? "", basename(backups.status().file));
  }

  /** N261: only such a backup leads back to the version before an upgrade. */
  async #isOfEarlierLevel(name: string, newest: BackupManifest): Promise<boolean> {
    if (!name.endsWith(".backup")) return false;
    return await readManifest(createReadStream(join(this.#settings.directory, name))).then(
      ({ stateLevel }) => stateLevel < newest.stateLevel,
      (thrown: unknown) => {
        // A passing failure, such as a read error or a wrong owner, must not cost that backup.
        if ((systemCode(thrown) ?? "ENOENT") !== "ENOENT") throw thrown;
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
