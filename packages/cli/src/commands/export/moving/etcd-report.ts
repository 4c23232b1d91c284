/** What an import from etcd prints: what it has found, what differs, and the command that starts the copy. */
import type { EtcdRights } from "@caucus/etcd/internal";
import type { Followed } from "@caucus/node/internal";
import { tableText } from "../../client/table-text.ts";
import { ONE_DISK } from "./moving.ts";

export type EtcdReport = Followed & Omit<EtcdRights, "records"> & { readonly digest?: string };

export interface EtcdPlace {
  /** A URL or a path. */
  readonly source: string;
  readonly directory: string;
  /** Undefined for a file, which does not tell. */
  readonly usesTls: boolean | undefined;
  readonly caFile?: string | undefined;
}

const SECRET = "--secret-file SECRET";

export function etcdReport(copied: Followed, rights: EtcdRights, place: EtcdPlace): EtcdReport {
  const { records: _, ...told } = rights;
  const needsTls = place.usesTls !== true && told.hasAuth;
  const ofTls =
    "Passwords are only taken over TLS. Clients that use http:// must change to https://";
  return { ...copied, ...told, differences: [...(needsTls ? [ofTls] : []), ...told.differences] };
}

export function etcdReportText(report: EtcdReport, place: EtcdPlace): string {
  const { created, differences, digest, isOutdated, latestRevision, leftBehind } = report;
  const quiet =
    latestRevision === report.sourceRevision ? "not written to" : "only leases have ended";
  const meanwhile = isOutdated ? `WRITTEN TO, up to revision ${latestRevision}` : quiet;
  const table = tableText([
    ["source", place.source],
    ["revision", String(report.sourceRevision)],
    ["keys", String(report.keys)],
    ["leases", String(report.leases)],
    ...(digest === undefined ? [] : [["digest", digest]]),
    ...(place.usesTls === undefined ? [] : [["meanwhile", meanwhile]]),
    ["roles", String(report.roles.length)],
    ["users", String(report.users.length)],
    ["guarded by", guardText(report)],
  ]);
  const notes = [
    ...leftBehind.map((what) => `Not copied: ${what}.`),
    ...differences.map((what) => `Differs: ${what}.`),
  ];
  if (created === undefined) {
    const fits = `Everything ${leftBehind.length > 0 ? "else " : ""}fits. Nothing was written.`;
    const flags = nodeFlags(report, place);
    const start = flags === "" ? [] : [`Its members will need:${flags}`];
    return [table, ...notes, fits, ...start, ...choices(report)].join("\n");
  }
  const flags = ` --etcd-addr HOST:PORT${nodeFlags(report, place)}`;
  return [
    table,
    "The copy has the same keys, values, revisions and leases.",
    ...notes,
    "",
    `Node ${created.label} is the only member of the new cluster ${created.cluster}, which begins at revision ${created.revision}.`,
    "Stop etcd, start that node, and let the others join with empty directories:",
    `  caucus node --id ${created.label} --data-dir ${place.directory} --listen HOST:PORT${flags}`,
    `  caucus node --id N --data-dir EMPTY --listen … --join HOST:PORT${flags}`,
    ...(flags.includes(SECRET)
      ? ["`caucus secret create > SECRET` makes the secret, which all members share."]
      : []),
    ...(flags.includes("SERVER.crt")
      ? ["SERVER.crt and SERVER.key are those that etcd has on that machine."]
      : []),
    ...(report.hasAuth && place.usesTls === undefined
      ? ["If etcd served plain HTTP, leave out --tls-cert-file and --tls-key-file."]
      : []),
    ...choices(report),
    ONE_DISK,
  ].join("\n");
}

function guardText({ certificates, hasAuth }: EtcdReport): string {
  const ofCertificates = {
    none: [],
    unknown: ["perhaps certificates"],
    required: ["certificates"],
    unnamed: ["certificates"],
  };
  return (
    [...(hasAuth ? ["users"] : []), ...ofCertificates[certificates]].join(" and ") || "nothing"
  );
}

/** N182: with these, the members serve and refuse whom etcd did. */
function nodeFlags(
  { certificates, hasAuth }: EtcdReport,
  { caFile = "CA.crt", usesTls }: EtcdPlace,
): string {
  const demands = certificates === "unknown" ? !hasAuth : certificates !== "none";
  if (!hasAuth && !demands && usesTls !== true) return "";
  return [
    "",
    SECRET,
    usesTls === false ? [] : "--tls-cert-file SERVER.crt --tls-key-file SERVER.key",
    demands ? `--client-ca-file ${caFile} --etcd-client-cert-auth` : [],
    demands && !hasAuth ? "--etcd-certificate-role admin" : [],
    hasAuth ? "--etcd-open-member-list" : [],
    // TLS needs a secret, and only this mode serves clients without a credential.
    !hasAuth && !demands ? "--security-mode mixed" : [],
  ]
    .flat()
    .join(" ");
}

function choices({ certificates, hasAuth }: EtcdReport): readonly string[] {
  if (certificates !== "unknown") return [];
  const unknown = "The file does not tell whether etcd had --client-cert-auth.";
  return hasAuth
    ? [`${unknown} If it had, add: --client-ca-file CA.crt --etcd-client-cert-auth`]
    : [
        `${unknown} If it was open to all, give --insecure in place of all options from --secret-file on.`,
      ];
}
