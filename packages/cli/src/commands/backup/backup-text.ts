import type { BackupManifest, BackupSummary, NewCluster } from "@caucus/node";
import { timeText } from "../../framework/command/given-time.ts";
import { tableText } from "../client/table-text.ts";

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
  const { bytes, comparedWith, digest, keys, notCompared } = summary;
  return tableText([
    ...manifestRows(summary),
    ["keys", String(keys)],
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

export function newClusterText(
  { cluster, isSecured, label, revision, tokens }: NewCluster,
  directory: string,
  moreFlags = "",
): string {
  const flags = moreFlags + (isSecured ? " --secret-file FILE" : "");
  return [
    `Node ${label} is the only member of the new cluster ${cluster}, which begins at revision ${revision}.`,
    ...(tokens === 0
      ? []
      : [
          `Tokens taken over: ${tokens}. Any that were revoked since are valid again; see "caucus auth token list".`,
        ]),
    ...(isSecured ? ["The cluster requires a secret, either the old one or a new one."] : []),
    "Start it, let the others join with empty directories, and restart the clients:",
    `  caucus node --id ${label} --data-dir ${directory} --listen HOST:PORT${flags}`,
    `  caucus node --id N --data-dir EMPTY --listen … --join HOST:PORT${flags}`,
    "Options are not part of the data: add those that you need, such as --etcd-addr, --dns-addr or --hold-state-level.",
  ].join("\n");
}
