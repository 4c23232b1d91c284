/** What an import from etcd prints: what it has found, what differs, and the command that starts the copy. */

import { shellWord } from "@caucus/base";
import { tableText } from "@caucus/cli-base";
import type { EtcdRights } from "@caucus/etcd";
import { ETCD_RETENTION, type Followed } from "@caucus/node";
import { acceptedLines, hasLosses, type Losses, type LossFlags } from "../losses.ts";
import {
  flagsText,
  type Guards,
  legendLines,
  neededLines,
  noteLines,
  withHold,
} from "../member-options.ts";
import { ONE_DISK } from "../moving.ts";
import { etcdGuards } from "./etcd-guards.ts";

export type EtcdReport = Followed &
  Guards &
  Omit<EtcdRights, "records" | "retention"> & {
    readonly digest?: string;
    readonly losses: Losses;
    readonly retention: typeof ETCD_RETENTION;
    /** Whether that follows etcd's automatic compaction. */
    readonly isRetentionCopied: boolean;
  };

export interface EtcdPlace {
  /** A URL or a path. */
  readonly source: string;
  readonly directory: string;
}

/** The losses of the kind `access`. */
export function accessLost({ leftBehind }: EtcdRights): readonly string[] {
  return leftBehind.map((what) => `can't copy ${what}`);
}

export function etcdReport(
  copied: Followed,
  rights: EtcdRights,
  losses: Losses,
  heldLevel?: number,
): EtcdReport {
  const { records: _, ...told } = rights;
  return {
    ...copied,
    ...told,
    losses,
    ...withHold(etcdGuards(rights), heldLevel),
    retention: rights.retention ?? ETCD_RETENTION,
    isRetentionCopied: rights.retention !== undefined,
  };
}

export function etcdReportText(report: EtcdReport, place: EtcdPlace, given: LossFlags): string {
  const { created, digest, isOutdated, latestRevision, losses } = report;
  const quiet =
    latestRevision === report.sourceRevision ? "not written to" : "only leases have ended";
  const meanwhile = isOutdated ? `WRITTEN TO, up to revision ${latestRevision}` : quiet;
  const table = tableText([
    ["source", place.source],
    ["revision", String(report.sourceRevision)],
    ["keys", String(report.keys)],
    ["leases", String(report.leases)],
    ...(digest === undefined ? [] : [["digest", digest]]),
    ...(report.listeners === undefined ? [] : [["meanwhile", meanwhile]]),
    ["roles", String(report.roles.length)],
    ["users", String(report.users.length)],
    ["guarded by", guardText(report)],
  ]);
  const notes = [...acceptedLines(losses, given), ...noteLines(report), historyText(report)];
  if (created === undefined) {
    const fits = `${hasLosses(losses) ? "" : "Everything fits. "}Nothing was written.`;
    return [table, ...notes, fits, ...neededLines(report)].join("\n");
  }
  const flags = ` --etcd-addr HOST:PORT${flagsText(report)}`;
  return [
    table,
    ...(hasLosses(losses) ? [] : ["The copy has the same keys, values, revisions and leases."]),
    ...notes,
    "",
    `Node ${created.label} is the only member of the new cluster ${created.cluster}, which begins at revision ${created.revision}.`,
    "Stop etcd, start that node, and let the others join with empty directories:",
    `  caucus node --id ${created.label} --data-dir ${shellWord(place.directory)} --listen HOST:PORT${flags}`,
    `  caucus node --id N --data-dir EMPTY --listen … --join HOST:PORT${flags}`,
    ...legendLines(report),
    ONE_DISK,
  ].join("\n");
}

function historyText({ isRetentionCopied, retention }: EtcdReport): string {
  const { ageMaxMs, bytesMax, revisionsMax } = retention;
  const age = ageMaxMs > 0 ? `${ageMaxMs / 1_000} s, ` : "";
  const kept = `The history of etcd is not copied. New history is kept up to ${age}${revisionsMax} revisions and ${bytesMax / 2 ** 20} MiB`;
  return isRetentionCopied
    ? `${kept}, as etcd's --auto-compaction-retention asks; \`caucus kv retention\` changes that.`
    : `${kept}; \`caucus kv retention\` changes that. Use it if etcd has --auto-compaction-retention, which the import has not seen.`;
}

function guardText({ certificates, hasAuth }: EtcdReport): string {
  const ofCertificates = {
    none: [],
    unknown: ["perhaps certificates"],
    required: ["certificates"],
    unnamed: ["certificates"],
  };
  return (
    [...(hasAuth ? ["users"] : []), ...ofCertificates[certificates]].join(" and ") ||
    "nothing at this address"
  );
}
