/** The bytes of the feed of an agent that doesn't gossip (docs/wire/relay.md). */
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { ByteReader, ByteWriter } from "@caucus/base";
import { FEED_PAGE, FEED_START, type FeedPage } from "@caucus/kv";
import type { SharedPage } from "./shared-feed.ts";

/** A chunk ends with the row that takes it beyond 256 KiB. */
const UNPACKED_BYTES_MAX: number = 8 * 1_024 * 1_024;

/** With lower qualities, as with DEFLATE, the rows of a registry take nearly twice the bytes. */
const PACKING = {
  params: { [constants.BROTLI_PARAM_QUALITY]: 5, [constants.BROTLI_PARAM_LGWIN]: 18 },
};

export function packRows(rows: FeedPage["rows"]): Uint8Array {
  const page = FEED_PAGE.encode({ isFirst: false, rows, next: FEED_START, head: undefined });
  // A copy, because a short result of zlib keeps a buffer of 16 KiB.
  return new Uint8Array(brotliCompressSync(page, PACKING));
}

export function unpacked({ chunks, head, isFirst, next }: SharedPage): FeedPage {
  return { isFirst, rows: chunks.flatMap(unpackRows), next, head };
}

function unpackRows(chunk: Uint8Array): FeedPage["rows"] {
  return FEED_PAGE.decode(brotliDecompressSync(chunk, { maxOutputLength: UNPACKED_BYTES_MAX }))
    .rows;
}

export function encodeSharedPage({ chunks, head, isFirst, next }: SharedPage): Uint8Array {
  const writer = new ByteWriter();
  writer.bytes(FEED_PAGE.encode({ isFirst, rows: [], next, head }));
  for (const chunk of chunks) writer.bytes(chunk);
  return writer.finish();
}

/** @throws DecodeError */
export function decodeSharedPage(bytes: Uint8Array): SharedPage {
  const reader = new ByteReader(bytes);
  const { head, isFirst, next } = FEED_PAGE.decode(reader.raw(reader.varint()));
  const chunks: Uint8Array[] = [];
  while (reader.remaining > 0) chunks.push(reader.raw(reader.varint()));
  return { isFirst, chunks, next, head };
}
