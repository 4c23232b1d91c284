/** Decides when a member makes a scheduled backup or reads one back, and which files go. Pure. */
import { type BackupManifest, type BackupStatus, PINNED_MS_MAX } from "@caucus/node";

const RETRY_MS = 60_000;
const VERIFY_EVERY_MS: number = 7 * 86_400_000;
/** The head start of the member that should make the backup. */
const TURN_MS = 2_000;
/** A date that is further ahead came from a wrong clock, and must not hold up backups. */
const AHEAD_MS_MAX = 60_000;

export interface ScheduleView {
  readonly label: number;
  readonly everyMs: number;
  readonly nowMs: number;
  readonly command?: { readonly timeoutMs: number } | undefined;
}

/** How the error of the status goes on after "could not", if only the command has failed. */
export const SEND = "send";

/** Whether the last attempt has saved its backup, and waits for the command. */
function isUnsent({ attemptedAtMs, attemptedBy, error, failedAtMs }: BackupStatus): boolean {
  return failedAtMs >= attemptedAtMs && error.startsWith(`node ${attemptedBy} could not ${SEND} `);
}

/**
 * The same member goes on for as long as it succeeds, so that the files stay together. After a
 * failure, the others get their turn first. N262: a failing command does not speed the schedule up.
 */
export function isBackupDue(
  status: BackupStatus,
  { command, everyMs, label, nowMs }: ScheduleView,
): boolean {
  const { attemptedAtMs, attemptedBy, failedAtMs, succeededAtMs } = status;
  const isOwn = attemptedBy === label;
  const retryMs = Math.min(everyMs, RETRY_MS);
  if (command !== undefined && isUnsent(status)) {
    if (isOwn) return hasPassed(everyMs, attemptedAtMs, nowMs);
    // Another member tries once, since the fault may be this one's. Later, the files stay with the
    // member that has to send them, even if a command keeps it busy when the next backup is due.
    const isFirst = status.label === attemptedBy && attemptedAtMs - succeededAtMs < 2 * everyMs;
    const waitMs = isFirst ? retryMs : everyMs + command.timeoutMs;
    return hasPassed(waitMs + TURN_MS, attemptedAtMs, nowMs);
  }
  if (status.error !== "" && failedAtMs >= attemptedAtMs) {
    return hasPassed(retryMs + (isOwn ? TURN_MS : 0), failedAtMs, nowMs);
  }
  if (succeededAtMs === attemptedAtMs)
    return hasPassed(everyMs + (isOwn ? 0 : TURN_MS), attemptedAtMs, nowMs);
  // The attempt has no outcome. Only its own member knows that it is not running any more.
  return hasPassed(
    isOwn ? retryMs : Math.min(everyMs, PINNED_MS_MAX) + RETRY_MS,
    attemptedAtMs,
    nowMs,
  );
}

export function isCommandDue(status: BackupStatus, { label, nowMs }: ScheduleView): boolean {
  return (
    status.attemptedBy === label &&
    isUnsent(status) &&
    hasPassed(RETRY_MS, status.failedAtMs, nowMs)
  );
}

export function isProofDue(status: BackupStatus, { label, nowMs }: ScheduleView): boolean {
  return (
    status.label === label &&
    status.error === "" &&
    hasPassed(VERIFY_EVERY_MS, status.verifiedAtMs, nowMs)
  );
}

function hasPassed(durationMs: number, sinceMs: number, nowMs: number): boolean {
  return nowMs >= sinceMs + durationMs || sinceMs > nowMs + AHEAD_MS_MAX;
}

type Named = Pick<BackupManifest, "cluster" | "createdAtMs" | "revision">;

export function backupName({ cluster, createdAtMs, revision }: Named): string {
  const date = new Date(createdAtMs).toISOString().replace(/[-:]|\.\d+/g, "");
  return `caucus-${cluster}-${date}-r${revision}.backup`;
}

/**
 * N263: the newest backup of another cluster that this one seems to have replaced, without being
 * restored from a cluster whose backups are here. A neighbour that still runs has later backups than
 * this cluster's first.
 */
export function abandonedFile(
  names: readonly string[],
  cluster: string,
  origins: readonly string[],
): string | undefined {
  const files = names
    .flatMap((name) => {
      const [, owner, date] = /^caucus-([\da-f]{32})-(\d{8}T\d{6}Z)-r\d+\.backup$/.exec(name) ?? [];
      return owner && date ? { name, owner, date } : [];
    })
    .sort((a, b) => a.date.localeCompare(b.date));
  if (files.some(({ owner }) => origins.includes(owner))) return undefined;
  const first = files.find(({ owner }) => owner === cluster);
  const running = new Set(
    files.filter(({ date }) => first && date > first.date).map(({ owner }) => owner),
  );
  return files.findLast(({ owner }) => owner !== cluster && !running.has(owner))?.name;
}

/** This cluster's backups that are newer than the one named `good`, oldest first. */
export function unsentFiles(
  names: readonly string[],
  cluster: string,
  good: string,
): readonly string[] {
  const all = [...new Set([...names, good])];
  const newestFirst = newestFirstOf(all, cluster).filter((name) => name.endsWith(".backup"));
  const at = newestFirst.indexOf(good);
  return (at < 0 ? newestFirst : newestFirst.slice(0, at)).toReversed();
}

/** Whether the backup with this name is so young that the schedule alone would not make another one yet. */
export function isRecent(name: string, { everyMs, nowMs }: ScheduleView): boolean {
  const date = name.replace(/.*-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)-.*/, "$1-$2-$3:$4:$5");
  // A backup is dated a little after its attempt began.
  return everyMs > RETRY_MS && !hasPassed(everyMs - RETRY_MS, Date.parse(date), nowMs);
}

/** This cluster's backup before `newest`. */
export function previousFile(names: readonly string[], newest: Named): string | undefined {
  return surplusFiles(names, newest, 1).find((name) => name.endsWith(".backup"));
}

/**
 * The files to delete once `newest` is saved: this cluster's oldest backups, and the parts that
 * killed nodes have left.
 */
export function surplusFiles(
  names: readonly string[],
  newest: Named,
  keep: number,
): readonly string[] {
  const ordered = newestFirstOf(names, newest.cluster, newest.revision).filter(
    (name) => name !== backupName(newest),
  );
  const kept = new Set(ordered.filter((name) => name.endsWith(".backup")).slice(0, keep - 1));
  return ordered.filter((name) => !kept.has(name));
}

/** A cluster's backups and their parts. Age goes by revision first, because clocks can be wrong. */
function newestFirstOf(
  names: readonly string[],
  cluster: string,
  revisionMax = Number.POSITIVE_INFINITY,
): readonly string[] {
  const pattern = new RegExp(
    `^caucus-${cluster}-\\d{8}T\\d{6}Z-r(\\d+)\\.backup(\\.\\w{8}\\.part)?$`,
  );
  const revisionOf = (name: string): number => Number(pattern.exec(name)?.[1]);
  return names
    .filter((name) => revisionOf(name) <= revisionMax)
    .sort((a, b) => revisionOf(b) - revisionOf(a) || (a < b ? 1 : -1));
}
