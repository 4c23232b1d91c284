import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { deflateRawSync, gunzipSync, gzipSync } from "node:zlib";
import {
  applyEnvelope,
  type BackupPage,
  compareBytes,
  encodeEnvelope,
  PendingState,
  type StateRecord,
  writeAppliedPosition,
} from "@caucus/kv";
import { openMemoryStorage } from "@caucus/storage";
import { assertDamageIsFound, frameOffsets, inPieces } from "../../testing/backup-damage.ts";
import { encodePages } from "../readers/backup-pages.ts";
import { type BackupManifest, encodeFrame, formatAt, magicOf } from "./backup-format.ts";
import { asConsulArchive } from "./consul-archive.ts";
import { readBackup, readManifest } from "./read-backup.ts";
import { restoreInto } from "./restore-backup.ts";
import { writeBackup } from "./write-backup.ts";

const MANIFEST: BackupManifest = {
  cluster: "c".repeat(32),
  label: 1,
  version: "1.2.3",
  createdAtMs: 1,
  isLocal: false,
  completeUntilMs: 1,
  revision: 1,
  index: 1,
  term: 1,
  stateLevel: 1,
};

/** One key, the position and the counters, each on a page of its own. The digest covers `digested`. */
function pages(digested = "v"): BackupPage[] {
  const state = new PendingState({ get: () => undefined, scan: () => [] });
  const command = { kind: "put", key: Buffer.from("k"), value: Buffer.from("v") } as const;
  applyEnvelope(state, encodeEnvelope({ command, session: undefined }));
  writeAppliedPosition(state, MANIFEST);
  const record = {
    value: Buffer.from(digested),
    createRevision: 1,
    modRevision: 1,
    version: 1,
    lease: 0n,
  };
  return (state.changes() as StateRecord[])
    .sort((a, b) => compareBytes(a.key, b.key))
    .map((row, place) => ({
      records: [row],
      entries: place === 0 ? [{ key: command.key, record }] : [],
    }));
}

function backupOf(manifest: Partial<BackupManifest> = {}, content = pages()): Promise<Buffer> {
  const witnesses = { confirm: async () => {}, verdict: () => ({ comparedWith: [2] }) };
  const whole = { ...MANIFEST, ...manifest };
  return buffer(writeBackup(whole, encodePages(content, whole.stateLevel), witnesses));
}

test("N142: a bit flipped at 200 places and a cut at 50 are each found, with the offset", async () => {
  const backup = await backupOf();
  assert.equal((await readBackup(inPieces(backup))).bytes, backup.length);
  await assertDamageIsFound(backup);
});

test("N142: right checksums do not make a wrong backup pass", async () => {
  const good = await backupOf();
  const [, , first, second] = frameOffsets(good);
  const [head, rest] = [good.subarray(0, first), good.subarray(first)];
  const withRecord = (key: string): Promise<Buffer> =>
    backupOf({}, [{ records: [{ key: Buffer.from(key), value: Buffer.of(0) }], entries: [] }]);
  const cases: readonly (readonly [Buffer[], RegExp])[] = [
    [[Buffer.from("caucus-backup-3\n")], /offset 0: it has format version 3, but/],
    [[await backupOf({ stateLevel: 99 })], /has format version 99, but/],
    [[good, good], RegExp(`offset ${good.length}: it continues after its trailer`)],
    [[head, good.subarray(second)], RegExp(`offset ${first}: expected snapshot chunk 0, not 1`)],
    [
      [
        magicOf(formatAt(MANIFEST.stateLevel)),
        encodeFrame("manifest", JSON.stringify({ ...MANIFEST, label: 2 })),
        rest,
      ],
      /sha256 must be/,
    ],
    [
      [magicOf(formatAt(MANIFEST.stateLevel)), encodeFrame("manifest", "[")],
      /must be a JSON object/,
    ],
    [[magicOf(formatAt(MANIFEST.stateLevel)), rest], /must be manifest, not records/],
    [[await backupOf({ cluster: "../x" })], /cluster of the manifest must be 32/],
    [[await backupOf({ revision: 7 })], /revision must be 7, as it says, not 1/],
    [[await backupOf({}, pages().reverse())], /not in key order/],
    [[await withRecord("dk")], /format version 0/],
    [[await withRecord("z")], /unknown kind 122/],
    [[head, encodeFrame("records", deflateRawSync(Buffer.alloc(3e6)))], /can't be decompressed/],
    [[head, encodeFrame("records", Buffer.alloc(3e6))], /must have at most 2097152 bytes/],
  ];
  for (const [parts, reason] of cases)
    await assert.rejects(readBackup(inPieces(Buffer.concat(parts))), reason);
});

test("a backup is read in the wrapping of etcdctl, of which every byte counts", async () => {
  const withFiller = (length: number): Promise<Buffer> =>
    backupOf({ ...MANIFEST, filler: "x".repeat(length) } as BackupManifest);
  const toBlock = 512 - ((await withFiller(0)).length % 512);
  for (const backup of [await withFiller(toBlock), await withFiller(toBlock + 1)]) {
    const padded = Buffer.concat([backup], Math.ceil(backup.length / 512) * 512);
    const file = Buffer.concat([padded, createHash("sha256").update(padded).digest()]);
    assert.equal((await readBackup(inPieces(file))).bytes, backup.length);
    const flipped = (at: number): Buffer => Buffer.from(file).fill(~(file.at(at) ?? 0), at, at + 1);
    const cases: readonly (readonly [Buffer, RegExp])[] = [
      [flipped(file.length - 1), /the SHA-256 at the end .* is wrong/],
      [flipped(backup.length), /etcdctl/],
      [file.subarray(0, -1), /continues after its trailer/],
      [Buffer.concat([file, Buffer.of(0)]), /continues after its trailer/],
    ];
    for (const [bytes, reason] of cases) await assert.rejects(readBackup(inPieces(bytes)), reason);
  }
});

test("a backup is read in Consul's archive and in gzip, unless that is cut or altered", async () => {
  const backup = await backupOf({ ...MANIFEST, filler: "x".repeat(512) } as BackupManifest);
  const pieces = Readable.from([backup.subarray(0, 512), backup.subarray(512)]);
  const archive = await buffer(asConsulArchive(pieces, MANIFEST));
  for (const file of [archive, gunzipSync(archive), gzipSync(backup)]) {
    for (const source of [
      inPieces(file),
      Readable.from([...file].map((byte) => Uint8Array.of(byte))),
    ])
      assert.equal((await readBackup(source)).bytes, backup.length);
  }
  for (let at = archive.length - 1; at > 20; at -= 61) {
    const altered = archive.map((byte, index) => (index === at ? ~byte : byte));
    for (const file of [altered, archive.subarray(0, at)])
      await assert.rejects(readBackup(inPieces(file)), /the backup fails at offset/);
  }
});

test("an archive passes on the error of its source, and closes the source if its reader stops", async () => {
  const backup = await backupOf({});
  const tar = gunzipSync(await buffer(asConsulArchive(Readable.from([backup]), MANIFEST)));
  const failure = new Error("the disk fails");
  async function* failing(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
    yield bytes;
    throw failure;
  }
  await assert.rejects(buffer(asConsulArchive(failing(backup), MANIFEST)), failure);
  await assert.rejects(readBackup(failing(tar.subarray(0, 1_600))), failure);
  await assert.rejects(readBackup(inPieces(tar.subarray(0, 1_600))), /fails at offset.*cut off/);

  const endless = (bytes: Uint8Array): Readable =>
    new Readable({
      read() {
        this.push(bytes);
      },
    }).on("error", () => {});
  const closed = (stream: Readable) => new Promise((resolve) => stream.on("close", resolve));
  const [written, read] = [endless(backup), endless(tar)];
  const both = Promise.all([closed(written), closed(read)]);
  for await (const _ of asConsulArchive(written, MANIFEST)) break;
  await readManifest(read);
  await both;
});

test("N144: a restore reads its keys back, and fails unless they have the digest of the backup", async () => {
  const restore = async (digested: string): Promise<unknown> =>
    restoreInto(
      await openMemoryStorage({ label: 1 }),
      inPieces(await backupOf({}, pages(digested))),
    );
  await restore("v");
  await assert.rejects(restore("w"), /the restored keys must have the digest/);
});
