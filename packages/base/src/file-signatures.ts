/** Recognizes, by their first bytes, the files that people give in place of the one that is needed. */

/** Enough for every signature below; that of tar comes last. */
export const SIGNATURE_BYTES = 264;

const RESAVE = "save it as UTF-8";

const OF_CONSUL =
  "give it to consul snapshot restore, and copy that Consul with caucus import --from-consul";

const OURS =
  "it is a Caucus backup; caucus restore FILE --data-dir DIR makes a new cluster of it, and caucus kv revert PREFIX --backup FILE takes keys from it";

const SAVED_AS_TEXT =
  "it is a backup that was damaged by being saved as text, as with > in PowerShell, or in another way; make one with caucus backup FILE";

const AUDIT_LOG = "it is an audit log, which caucus audit verify reads";

const IMPORTED = "which caucus import FILE reads, without --data-dir";

const packed = (tool: string): string =>
  `it is compressed with ${tool}; unpack it first, as with ${tool} -dc`;

/** Only the first line shows whether a backup was saved as text, which changes its end or what precedes it. */
const BACKUP = new RegExp(`^${hexOf("caucus-backup-")}(3\\d )+0a `);

/** What `consul snapshot save` gets from Caucus is not compressed within its gzip, and names no owner in its tar. */
const BACKUP_IN_ARCHIVE = new RegExp(
  `^(1f 8b 08 (.. ){12})?${hexOf("meta.json")}(00 ){91}${hexOf("0000600\0\0")}`,
);

const BOLT = /^(.. ){16}ed da 0c ed /;

/** Patterns of the bytes in hexadecimal, each followed by a space. The first match counts. */
const SIGNATURES: readonly (readonly [RegExp, string])[] = [
  [/^(ff fe 00 00|00 00 fe ff) /, `it is UTF-32; ${RESAVE}`],
  [/^((?!00).. 00 00 00 ){2}|^(00 00 00 (?!00).. ){2}/, `it is UTF-32; ${RESAVE}`],
  [
    /^((?!00).. 00 ){2}|^(00 (?!00).. ){2}/,
    `it looks like UTF-16 without a byte order mark; ${RESAVE}`,
  ],
  [BACKUP, OURS],
  [BACKUP_IN_ARCHIVE, OURS],
  // The gzip of Go, with neither a name nor a date.
  [/^1f 8b 08 (00 ){6}ff /, `${packed("gzip")}. If it is a snapshot of Consul, ${OF_CONSUL}`],
  [/^1f 8b /, packed("gzip")],
  [/^28 b5 2f fd /, packed("zstd")],
  [/^fd 37 7a 58 5a 00 /, packed("xz")],
  [/^42 5a 68 3. 31 41 59 26 /, packed("bzip2")],
  [
    /^50 4b (03 04|05 06) /,
    "it is a zip archive, or an Office document; unpack an archive first, as with unzip -p",
  ],
  [/^37 7a bc af 27 1c /, "it is a 7z archive; unpack it first"],
  [startingWith("meta.json\0"), `it is a snapshot of Consul; ${OF_CONSUL}`],
  [/^(.. ){257}75 73 74 61 72 (00|20 20 00) /, "it is a tar archive; unpack it first"],
  [startingWith("caucus-backup-"), SAVED_AS_TEXT],
  [
    BOLT,
    "it is a database or snapshot of etcd; caucus import FILE --data-dir DIR makes a new cluster of it",
  ],
  [startingWith("age-encryption.org/"), "it is encrypted with age; decrypt it first"],
  [startingWith("Salted__"), "it is encrypted with openssl enc; decrypt it first"],
  [/^(8c 0d 04|84 5e 03|85 0[12] 0c 03) /, "it is encrypted with gpg; decrypt it first"],
  [
    /^30 (80|82 .. ..|83 .. .. ..) 02 01 03 /,
    "it is PKCS#12 (.pfx, .p12); convert it to PEM with openssl pkcs12 -nodes",
  ],
  [
    /^30 (81 ..|82 .. ..|[0-7].) (30 (8[12]|.. 06)|02 01 0[01]|06 09) /,
    "it is a certificate or key in DER; convert it to PEM with openssl x509 -inform der, or openssl pkey -inform der",
  ],
  [/^fe ed fe ed /, "it is a Java key store; export its content as PEM"],
  [startingWith("SQLite format 3\0"), "it is an SQLite database"],
  [startingWith("%PDF-"), "it is a PDF document"],
  [startingWith("{\\rtf"), "it is rich text (RTF); save it as plain text"],
  [startingWith("```"), "it begins with the ``` of Markdown; remove that line and the last one"],
  [/^d0 cf 11 e0 /, "it is an Office document"],
  [/^7f 45 4c 46 /, "it is a program"],
];

/** Says what the input is and what to do about it, if it is well known and not text that we read. */
export function otherThanText(head: Uint8Array): string | undefined {
  const bytes = hexOf(head.subarray(0, SIGNATURE_BYTES));
  return SIGNATURES.find(([pattern]) => pattern.test(bytes))?.[1];
}

/** Patterns of the text that people give in place of a backup. The first match counts. */
const TEXTS: readonly (readonly [RegExp, string])[] = [
  [/^caucus-backup-/, SAVED_AS_TEXT],
  [/^\{"seq":\d+,"prev":/, AUDIT_LOG],
  [/^\{\s*"header"/, `it is a dump of etcd, ${IMPORTED}`],
  [/^\[\s*\{\s*"(key|Key|LockIndex|CreateIndex)"/, `it is a dump of Consul, ${IMPORTED}`],
  [/^\{\s*"(key|value)"/, `it is an export, ${IMPORTED}`],
  [/^\{.*"(status|error|code)"/s, "it looks like the error that a server has answered; read it"],
  [/^<(!doctype|html)/i, "it is a web page, such as the error of a proxy"],
  [/^-----BEGIN (AGE|PGP) /, "it is encrypted; decrypt it first"],
  [/^-----BEGIN /, "it is a certificate or key in PEM"],
  [/^caucus-(secret|agent)-/, "it is a secret of Caucus"],
];

/** The same for a reader of a binary format, once it has seen that the input is not its own. */
export function otherThanBinary(head: Uint8Array): string | undefined {
  if (BACKUP.test(hexOf(head.subarray(0, SIGNATURE_BYTES)))) return OURS;
  // Without its mark and its zeros, ASCII is the same in every encoding.
  const text = String.fromCharCode(...head.subarray(0, SIGNATURE_BYTES))
    .replace(/^(\xef\xbb\xbf|\xff\xfe|\xfe\xff)(.*)/s, (_, __, rest) => rest.replaceAll("\0", ""))
    .trimStart();
  const other = TEXTS.find(([pattern]) => pattern.test(text))?.[1] ?? otherThanText(head);
  return other?.endsWith(RESAVE) ? undefined : other;
}

/** The same for the reader of audit logs. Their first line may be torn or altered, which is that reader's to report. */
export function otherThanAuditLog(head: Uint8Array): string | undefined {
  const other = otherThanBinary(head);
  return other?.endsWith(IMPORTED) ? other : otherThanText(head);
}

/** Whether the bytes begin a database of bbolt, as a snapshot of etcd does. */
export function isOfBolt(head: Uint8Array): boolean {
  return BOLT.test(hexOf(head.subarray(0, SIGNATURE_BYTES)));
}

function startingWith(text: string): RegExp {
  return new RegExp(`^${hexOf(text)}`);
}

function hexOf(content: Uint8Array | string): string {
  const bytes =
    typeof content === "string" ? [...content].map((one) => one.charCodeAt(0)) : content;
  return Array.from(bytes, (byte) => `${byte.toString(16).padStart(2, "0")} `).join("");
}
