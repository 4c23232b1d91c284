import { tableText, timeText } from "@caucus/cli-base";
import type { BackupManifest, BackupSummary } from "@caucus/node";

function manifestRows(manifest: BackupManifest): string[][] {
  const { cluster, completeUntilMs, createdAtMs, isLocal, label, revision, stateLevel, version } =
    manifest;
  const ageSeconds = Math.max(0, Math.ceil((createdAtMs - completeUntilMs) / 1_000));
  const complete = `all that were acknowledged before ${timeText(completeUntilMs)}`;
  const local =
    completeUntilMs === 0
      ? "local, of unknown age"
      : `${complete}; local, so those of ${ageSeconds} s may be missing`;
  return [
    ["cluster", cluster],
    [
      "made",
      `${timeText(createdAtMs)} by node ${label}, Caucus ${version}, state level ${stateLevel}`,
    ],
    ["revision", String(revision)],
    ["writes", isLocal ? local : complete],
  ];
}

export function manifestText(manifest: BackupManifest): string {
  return tableText(manifestRows(manifest));
}

export function summaryText(summary: BackupSummary): string {
  const { bytes, comparedWith, digest, keys, notCompared, openDeletion } = summary;
  const deleted = `, with some that revision ${openDeletion} was still deleting; a restore leaves those out`;
  return tableText([
    ...manifestRows(summary),
    ["keys", `${keys}${openDeletion === undefined ? "" : deleted}`],
    ["bytes", String(bytes)],
    ["digest", digest],
    [
      "compared",
      notCompared === undefined
        ? `the same on node ${comparedWith.join(" and ")}`
        : `NO: ${notCompared}`,
    ],
  ]);
}
