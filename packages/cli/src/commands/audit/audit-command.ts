/** `caucus audit verify`. */

import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import { constants, gunzipSync } from "node:zlib";
import { CaucusError, otherThanAuditLog, printable, SIGNATURE_BYTES } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  ExitError,
  type FlagsOf,
  print,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { StoredAuditHead } from "@caucus/client";
import { lastAuditLine, verifyAudit } from "@caucus/security";

const VERIFY_SCHEMA = {
  id: {
    type: "integer",
    settableBy: "flag",
    defaultText: "the member that the last line names",
    doc: "The id of the node that must have written the log.",
  },
  from: {
    type: "integer",
    settableBy: "flag",
    placeholder: "SEQ",
    defaultText: "the first line that the node has not deleted itself",
    doc: "Confirms that you have deleted the lines before this sequence number on purpose.",
  },
  offline: {
    type: "flag",
    settableBy: "flag",
    doc: "Does not contact the cluster, and so can't detect a log that was truncated or completely rewritten.",
  },
  ...CLIENT_SCHEMA,
} as const satisfies AnySchema;

/** With its name and its tables, gzip takes more bytes than it gives at first. */
const PACKED_HEAD_BYTES: number = 4 * SIGNATURE_BYTES;

type VerifyFlags = FlagsOf<typeof VERIFY_SCHEMA>;

const VERIFY = defineCommand({
  name: "audit verify",
  summary: "finds lines of an audit log that were removed, altered or added",
  about: [
    "Follows the chain of hashes through FILE and its rotated forms, and compares it with the hash that the member has stored in the cluster. Needs the permission cluster:view. Exits with 1 if anything is wrong.",
  ],
  positionals: [{ name: "FILE", doc: "The --audit-file of a member, or a copy of it." }],
  schema: VERIFY_SCHEMA,
  async run(flags, context, [file = ""]) {
    if (flags.offline && flags.id !== undefined) {
      throw new ExitError(
        "usage",
        "--id can't be checked with --offline: only the cluster knows whose log this is",
      );
    }
    await refuseOtherFile(file);
    // The head comes first: the file of a running node only grows.
    const head = flags.offline ? undefined : await headOf(file, flags);
    const report = await verifyAudit(file, { head, from: flags.from }).catch(unreadable);
    const { firstSeq, last, lines, problems, remarks } = report;
    const vouched =
      head === undefined
        ? "not compared with the cluster"
        : `the cluster vouches for node ${head.nodeId ?? head.member} up to seq ${head.seq}`;
    const verdict = `${problems.length === 0 ? "intact" : "NOT INTACT"}: ${lines} lines from seq ${firstSeq} up to seq ${last.seq}; ${vouched}`;
    const text = [...remarks.map((remark) => `note: ${remark}`), ...problems, verdict];
    print(context, flags, { ...report, head }, text.map(printable).join("\n"));
    return problems.length === 0 ? "ok" : "failure";
  },
});

/** Otherwise, the wrong file would be reported as a log that somebody has altered. */
async function refuseOtherFile(file: string): Promise<void> {
  // After a rotation, only the rotated forms may exist. A damaged archive is reported with the log.
  const other = await buffer(createReadStream(file, { end: PACKED_HEAD_BYTES }))
    .then((head) =>
      file.endsWith(".gz") ? gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH }) : head,
    )
    .then(otherThanAuditLog, () => undefined);
  if (other) throw new ExitError("failure", `${file} is no audit log: ${other}`);
}

async function headOf(file: string, flags: VerifyFlags): Promise<StoredAuditHead> {
  const { id } = flags;
  const member = (await lastAuditLine(file).catch(unreadable))?.member;
  if ((id ?? member) === undefined) {
    throw new ExitError("failure", `${file} has no audit lines; --id N says how many are missing`);
  }
  const heads = await clientOf(flags).auth.auditHeads();
  const head = heads.find((each) =>
    id === undefined ? each.member === member : each.nodeId === id,
  );
  if (head !== undefined) return head;
  const whose = id === undefined ? `the member that ${file} names` : `node ${id}`;
  throw new ExitError(
    "failure",
    `this cluster knows no audit log of ${whose}, so it can't vouch for the file`,
  );
}

function unreadable(thrown: unknown): never {
  throw new ExitError("failure", `can't read the audit log: ${CaucusError.from(thrown).message}`);
}

export const AUDIT_COMMAND: CliCommand = defineCommandGroup({
  name: "audit",
  summary: "checks the audit log of a member: verify",
  about: ["A member keeps an audit log if it has --audit-file. See docs/operating/audit.md."],
  commands: [VERIFY],
});
