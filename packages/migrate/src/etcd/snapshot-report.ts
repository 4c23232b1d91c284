/** What an export for etcd prints: what the snapshot has, what stays behind, and how to start etcd on it. */

import { printable, shellWord } from "@caucus/base";
import { tableText, timeText } from "@caucus/cli-base";
import type { EtcdSnapshot } from "@caucus/etcd";
import type { BackupSummary } from "@caucus/node";
import { acceptedLines, type Losses, type LossFlags } from "../losses.ts";

const GIB: number = 2 ** 30;
/** etcd's defaults. */
const [QUOTA_BYTES, REQUEST_BYTES] = [2 * GIB, 1.5 * 2 ** 20];
/** etcd's own pages may be half empty, and it keeps a history. */
const GROWTH = 3;
/** What a request may have besides its key and value, such as a condition on the key. */
const REQUEST_ROOM_BYTES: number = 64 * 1_024;

export interface SnapshotReport {
  readonly sourceRevision: number;
  /** Writes that were acknowledged after this date may be missing. */
  readonly completeUntilMs: number;
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
  readonly roles: number;
  readonly bytes: number;
  readonly hasAuth: boolean;
  /** Whether a running cluster was exported, which was then asked for later writes. */
  readonly isOfCluster: boolean;
  readonly losses: Losses;
  /** Gives the new members other ids than those of any earlier etcd, so that they refuse its members. */
  readonly clusterToken: string;
  readonly leftBehind: readonly string[];
  /** Who can do less in etcd, although that is no loss. */
  readonly lockouts: readonly string[];
  readonly warnings: readonly string[];
  /** What etcd needs for this data, and to keep strangers out. */
  readonly etcdFlags: readonly string[];
}

/** Its flags are known only once all pages have been taken. */
export function snapshotLosses({ lost, rights }: EtcdSnapshot, later: readonly string[]): Losses {
  const lockouts = rights.lockouts.flatMap(({ isLoss, text }) =>
    isLoss ? `LOCKS OUT ${text}` : [],
  );
  return {
    flags: lost.flags.lines(),
    access: [...lockouts, ...lost.access.lines()],
    services: lost.services.lines(),
    "later-writes": later,
  };
}

export function snapshotReport(
  { counts, hasAuth, leftBehind, retention, revision, rights, wasSecured }: EtcdSnapshot,
  backup: BackupSummary,
  made: Pick<SnapshotReport, "bytes" | "isOfCluster" | "losses">,
): SnapshotReport {
  const { bytes } = made;
  const quotaBytes = Math.ceil((GROWTH * bytes) / GIB) * GIB;
  const requestBytes = counts.largestRowBytes + REQUEST_ROOM_BYTES;
  const isGuarded = hasAuth || wasSecured;
  return {
    sourceRevision: backup.revision,
    completeUntilMs: backup.completeUntilMs,
    revision,
    keys: counts.keys,
    leases: counts.leases,
    users: rights.users.length,
    roles: rights.roles.length,
    hasAuth,
    ...made,
    clusterToken: `caucus-${revision}`,
    lockouts: rights.lockouts.flatMap(({ isLoss, text }) => (isLoss ? [] : printable(text))),
    leftBehind: [...leftBehind.lines(), "the history, and the keys that spread by gossip"],
    warnings: [
      ...(backup.isLocal ? ["the backup is of one node, and may lack the last writes"] : []),
      ...(hasAuth ? WITH_AUTH : [WITHOUT_AUTH]),
      ...(isGuarded ? [OF_MEMBERS] : []),
      ...(retention.bytesMax > 0 ? [OF_HISTORY] : []),
    ],
    etcdFlags: [
      quotaBytes > QUOTA_BYTES && `--quota-backend-bytes ${quotaBytes}`,
      requestBytes > REQUEST_BYTES && `--max-request-bytes ${requestBytes}`,
      isGuarded && "--cert-file SERVER.crt --key-file SERVER.key",
      rights.needsCertificates && "--client-cert-auth --trusted-ca-file CLIENT-CA.crt",
      compactionFlags(retention),
    ].filter((flag) => flag !== false),
  };
}

/** etcd takes one limit, so the age counts if there is one. */
function compactionFlags({ ageMaxMs, revisionsMax }: EtcdSnapshot["retention"]): string | false {
  const [mode, kept] =
    ageMaxMs > 0 ? ["periodic", `${Math.ceil(ageMaxMs / 1_000)}s`] : ["revision", revisionsMax];
  return kept !== 0 && `--auto-compaction-mode ${mode} --auto-compaction-retention ${kept}`;
}

const WITH_AUTH = [
  "with --client-cert-auth, etcd takes a certificate for the user with its common name, also for root",
  "clients that only --etcd-certificate-role or --etcd-anonymous-role lets in have no user in etcd. For them, export with --without-auth",
  "some versions of etcd tell the status of a member only to root",
  "a lease has no owner in etcd, and some versions let anybody use leases, compact, and list the members",
];
const WITHOUT_AUTH =
  "AUTHENTICATION IS OFF in the snapshot. Whoever reaches etcd can read and change everything, so --client-cert-auth with --trusted-ca-file, or a firewall, must guard it";
const OF_GATEWAY =
  "etcd's JSON gateway shows SERVER.crt to etcd as a client, and otherwise answers 503. So it must allow clientAuth too, and CLIENT-CA.crt must include its CA.";
const OF_HISTORY =
  "etcd can't limit the bytes of its history, and stops taking writes at --quota-backend-bytes. Lower --auto-compaction-retention if its database grows near that";
const OF_MEMBERS =
  "the members' options are not exported. If they demand, revoke or restrict certificates, give etcd --client-cert-auth, --client-crl-file or --client-cert-allowed-hostname. If they have --etcd-anonymous-role, demand no certificates. Guard its peers with --peer-client-cert-auth";

/** Without a file, it was a dry run. */
export function snapshotReportText(
  report: SnapshotReport,
  file: string | undefined,
  given: LossFlags,
): string {
  const { completeUntilMs: untilMs, etcdFlags, losses } = report;
  const member = "--name NAME --data-dir EMPTY";
  const peers = `--initial-advertise-peer-urls PEER-URL --initial-cluster NAME=PEER-URL --initial-cluster-token ${report.clusterToken}`;
  // On a directory that was not restored, etcd then exits, and does not serve an empty store.
  const urls =
    "--initial-cluster-state existing --listen-peer-urls PEER-LISTEN-URL --listen-client-urls CLIENT-LISTEN-URL --advertise-client-urls CLIENT-URL";
  const meanwhile = losses["later-writes"]?.length ? "WRITTEN TO" : "not written to";
  return [
    tableText([
      ["revision", `${report.sourceRevision}; etcd continues from ${report.revision}`],
      ["writes", untilMs === 0 ? "of unknown age" : `those before ${timeText(untilMs)}`],
      ...(report.isOfCluster ? [["meanwhile", meanwhile]] : []),
      ["keys", String(report.keys)],
      ["leases", String(report.leases)],
      ["roles", String(report.roles)],
      ["users", String(report.users)],
      ["authentication", report.hasAuth ? "on" : "off"],
      ["bytes", String(report.bytes)],
    ]),
    ...acceptedLines(losses, given),
    ...report.leftBehind.map((what) => `Not copied: ${what}.`),
    ...report.lockouts.map((who) => `LOCKS OUT ${who}.`),
    ...report.warnings.map((what) => `Note: ${what}.`),
    "",
    file === undefined
      ? "Nothing was written. The next commands would be:"
      : "Stop Caucus, and run these commands for each member of etcd:",
    `  etcdutl snapshot restore ${printable(shellWord(file ?? "FILE"))} ${member} ${peers}`,
    `  etcd ${[member, urls, ...etcdFlags].join(" ")}`,
    "--initial-cluster lists all members, with commas. In etcd 3.4, write etcdctl for etcdutl.",
    "PEER-LISTEN-URL and CLIENT-LISTEN-URL are those URLs with an IP address, such as 0.0.0.0, in place of a host name.",
    ...(etcdFlags.some((flag) => flag.includes(".crt"))
      ? [
          "Both client URLs must begin with https://, or the certificates guard nothing.",
          "SERVER.crt is the members' --tls-cert-file. Without one, make a certificate, and give its CA to the clients.",
        ]
      : []),
    ...(etcdFlags.some((flag) => flag.includes("CLIENT-CA.crt")) ? [OF_GATEWAY] : []),
  ].join("\n");
}
