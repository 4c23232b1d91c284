import type { Writable } from "node:stream";

const PIECE_BYTES: number = 256 * 1_024;

interface Write {
  readonly chunk: Buffer | string;
  readonly encoding: BufferEncoding;
}

/**
 * H269: TLS joins and encrypts a whole write at once, and keeps that copy until the client has read it. No
 * budget counts it, so it gets a large write in pieces, each after the system has taken the last.
 */
export function encryptInPieces(socket: Writable): void {
  const write = socket._write.bind(socket);
  const writev = socket._writev?.bind(socket);
  const writeAll = (writes: readonly Write[], done: (error?: Error | null) => void): void => {
    const pieces = piecesOf(writes);
    const next = (error?: Error | null): void => {
      const piece = error || socket.destroyed ? undefined : pieces.next().value;
      if (piece === undefined) done(error);
      else write(piece, "buffer" as BufferEncoding, next);
    };
    next();
  };
  socket._write = (chunk: Write["chunk"], encoding, done): void => {
    if (chunk.length <= PIECE_BYTES) write(chunk, encoding, done);
    else writeAll([{ chunk, encoding }], done);
  };
  socket._writev = (writes: Write[], done): void => {
    const length = writes.reduce((sum, { chunk }) => sum + chunk.length, 0);
    // gRPC fills a write up to a piece, and then adds its frames' heads.
    if (length <= 2 * PIECE_BYTES) writev?.(writes, done);
    else writeAll(writes, done);
  };
}

function* piecesOf(writes: readonly Write[]): Generator<Buffer, undefined> {
  for (const { chunk, encoding } of writes) {
    const bytes = typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk;
    for (let at = 0; at < bytes.length; at += PIECE_BYTES)
      yield bytes.subarray(at, at + PIECE_BYTES);
  }
}
