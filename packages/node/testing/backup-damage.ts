import assert from "node:assert/strict";
import { CHECKSUM_BYTES, FRAME_HEAD_BYTES, magicOf } from "../src/backup/backup-format.ts";
import { readBackup } from "../src/backup/read-backup.ts";

export async function* inPieces(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 50_000) yield bytes.subarray(at, at + 50_000);
}

/** Where the first line and each frame begin. */
export function frameOffsets(backup: Buffer): readonly number[] {
  const offsets = [0];
  for (let at = magicOf(1).length; at < backup.length; ) {
    offsets.push(at);
    at += FRAME_HEAD_BYTES + backup.readUInt32LE(at + 1) + CHECKSUM_BYTES;
  }
  return offsets;
}

/** Flips a bit at 200 places and cuts at 50, from the first byte to the last, and expects each offset. */
export async function assertDamageIsFound(backup: Buffer): Promise<void> {
  const offsets = frameOffsets(backup);
  const spread = (count: number): number[] =>
    Array.from({ length: count }, (_, place) =>
      Math.round((place * (backup.length - 1)) / (count - 1)),
    );
  const ends = [...offsets.slice(1, 3), ...offsets.slice(-2)];
  const inHeads = ends.flatMap((offset) => [-1, 0, 1, 4, 5].map((more) => offset + more));
  for (const at of [...spread(180), ...inHeads]) {
    const byte = backup.readUInt8(at);
    backup[at] = byte ^ (1 << (at % 8));
    const frame = offsets.findLast((offset) => offset <= at);
    await assert.rejects(
      readBackup(inPieces(backup)),
      RegExp(`at offset ${frame}: (the checksum|it does not begin)`),
    );
    backup[at] = byte;
  }
  for (const at of [...spread(46), ...ends]) {
    await assert.rejects(
      readBackup(inPieces(backup.subarray(0, at))),
      RegExp(`at offset ${at}: it is cut off`),
    );
  }
}
