import assert from "node:assert/strict";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { test } from "node:test";
import { rootCertificates } from "node:tls";
import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { decodeLines, decodeText } from "./text-reader.ts";

const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
const FORMS: readonly ((text: string) => Buffer)[] = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\uFEFF${text}`),
  (text) => utf16(`\uFEFF${text}`),
  (text) => utf16(`\uFEFF${text}`).swap16(),
];

async function streamed(bytes: Uint8Array, size: number, max = 1e6): Promise<string> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  return (await Array.fromAsync(decodeLines(chunks(), max))).join("\n");
}

test("text is the same with every mark, wherever its chunks are cut", () =>
  fc.assert(
    fc.property(
      // The last three have the byte of a line feed in UTF-16.
      fc.string({
        unit: fc.constantFrom(..."a\r\nü😀\u2028\u0a00\u010a\u0100"),
        maxLength: 800,
        size: "max",
      }),
      fc.constantFrom(...FORMS),
      fc.integer({ min: 1, max: 300 }),
      async (text, form, size) => {
        const expected = text.includes("\n") ? text : text.replaceAll("\r", "\n");
        assert.equal(decodeText(form(text)), expected);
        assert.equal(await streamed(form(text), size), expected);
      },
    ),
  ));

test("bad bytes and long lines are refused with their line", async () => {
  const before = "fine\n".repeat(100);
  for (const [bytes, message] of [
    [Buffer.from(`${before}B\xfcro\n`, "latin1"), /^line 101: it must be UTF-8, .*Windows-1252/],
    [Buffer.from(`${before}\xc3\nmore`, "latin1"), /^line 101: it must be UTF-8/],
    [utf16(`\uFEFF${before}\ud800\n`), /^it must be UTF-16/],
    [utf16(`\uFEFF${before}ab`).subarray(0, -1), /^it must be UTF-16, .*cut off/],
  ] as const) {
    assert.throws(() => decodeText(bytes), { code: "invalid_argument", message });
    await assert.rejects(streamed(bytes, 7), { message });
  }
  await assert.rejects(streamed(Buffer.from(`${before}too long`), 3, 5), /line 101: .* at most 5/);
});

test("what is no such text is refused", async () => {
  const ec = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const hex = (digits: string): Buffer => Buffer.from(digits, "hex");
  for (const [bytes, message] of [
    [gzipSync("a"), /compressed with gzip/],
    [hex("504b03041400"), /zero bytes/],
    [Buffer.from(`${"a.txt".padEnd(257, "\0")}ustar\0`), /zero bytes/],
    [Buffer.from("caucus-backup-1\n"), /Caucus backup/],
    [new X509Certificate(rootCertificates[0] ?? "").raw, /DER/],
    [ec.privateKey.export({ type: "pkcs8", format: "der" }), /DER/],
    [ec.privateKey.export({ type: "sec1", format: "der" }), /DER/],
    [ec.publicKey.export({ type: "spki", format: "der" }), /DER/],
    [hex("fffe000061000000"), /UTF-32/],
    [hex("0000006100000062"), /UTF-32/],
    [utf16("id = 1"), /UTF-16 without a byte order mark/],
    [utf16("id = 1").swap16(), /UTF-16 without a byte order mark/],
    // Each is one short line, which would pass for a password.
    ...["{\\rtf1\\ansi hunter2}", "%PDF-1.4", "```hunter2```"].flatMap((text) =>
      FORMS.map((form) => [form(text), /save only its content, as plain text/] as const),
    ),
  ] as const) {
    assert.throws(() => decodeText(bytes), message);
    await assert.rejects(streamed(bytes, 1), message);
  }
  for (const text of ["000=1", "0.0.0.0", "PK=1", "BZh=1", "{a}", "%YAML 1.2", "`a`"]) {
    assert.equal(decodeText(Buffer.from(text)), text);
  }
});
