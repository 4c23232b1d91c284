/** Recognizes the files of Caucus, etcd and Consul, which people give to the wrong command. */

/** Reaches the content of the first entry of a tar archive. */
export const SIGNATURE_BYTES = 560;

const OF_CONSUL =
  "give it to consul snapshot restore, and copy that Consul with caucus import --from-consul";

const OURS =
  "it is a Caucus backup; caucus restore FILE --data-dir DIR makes a new cluster of it, and caucus kv revert PREFIX --backup FILE takes keys from it";

const IMPORTED = "which caucus import FILE reads, without --data-dir";

/** Says what the input is and what to do about it, if it is one of their binary formats, or text with markup. */
export function otherThanText(head: Uint8Array): string | undefined {
  const text = latin1Of(head);
  // What `consul snapshot save` gets from Caucus is not compressed within its gzip.
  if (/^caucus-backup-\d+\n|meta\.json\0.*\{"ID":"caucus-/s.test(text)) return OURS;
  if (text.startsWith("\x1f\x8b"))
    return `it is compressed with gzip; unpack it first. If it is a snapshot of Consul, ${OF_CONSUL}`;
  if (text.startsWith("meta.json\0")) return `it is a snapshot of Consul; ${OF_CONSUL}`;
  // Any line can be a password, so no parser would notice these.
  if (/^(\{\\rtf|%PDF-|```)/.test(asciiOf(head)))
    return "it is rich text (RTF), a PDF or a block of Markdown; save only its content, as plain text";
  return isOfBolt(head)
    ? "it is a database or snapshot of etcd; caucus import FILE --data-dir DIR makes a new cluster of it"
    : undefined;
}

const TEXTS: readonly (readonly [RegExp, string])[] = [
  [
    /^caucus-backup-/,
    "it is a backup that was damaged by being saved as text, as with > in PowerShell, or in another way; make one with caucus backup FILE",
  ],
  [/^\{"seq":\d+,"prev":/, "it is an audit log, which caucus audit verify reads"],
  [/^\{\s*"header"/, `it is a dump of etcd, ${IMPORTED}`],
  [/^\[\s*\{\s*"(key|Key|LockIndex|CreateIndex)"/, `it is a dump of Consul, ${IMPORTED}`],
  [/^\{\s*"(key|value)"/, `it is an export, ${IMPORTED}`],
  [/^caucus-(secret|agent)-/, "it is a secret of Caucus"],
];

/** The same for all their formats, once the reader of a binary one has seen that the input is not its own. */
export function otherThanBinary(head: Uint8Array): string | undefined {
  const text = asciiOf(head);
  return otherThanText(head) ?? TEXTS.find(([pattern]) => pattern.test(text))?.[1];
}

/** The same for the reader of audit logs. Their first line may be torn or altered, which is that reader's to report. */
export function otherThanAuditLog(head: Uint8Array): string | undefined {
  const other = otherThanBinary(head);
  return other?.endsWith(IMPORTED) ? other : otherThanText(head);
}

/** Whether the bytes begin a database of bbolt, as a snapshot of etcd does. */
export function isOfBolt(head: Uint8Array): boolean {
  return latin1Of(head).startsWith("\xed\xda\x0c\xed", 16);
}

/** Without its mark and its zeros, ASCII is the same in every encoding. */
function asciiOf(head: Uint8Array): string {
  return latin1Of(head)
    .replaceAll(/^[\xbb-\xff\s]+|\0/g, "")
    .trimStart();
}

function latin1Of(head: Uint8Array): string {
  return String.fromCharCode(...head.subarray(0, SIGNATURE_BYTES));
}
