import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { Scheduler } from "@caucus/base";
import { parseInTurns } from "@caucus/server";

const HEAD_END: Buffer = Buffer.from("\r\n\r\n");

/**
 * The minimum size of a piece, which then extends to the end of a request head. A request has at
 * least 20 bytes, so a piece of this size has at most a dozen.
 */
const PIECE_BYTES_MIN = 256;

/**
 * H27: HTTP/1.1 lets a client send requests without waiting for answers. Node's parser starts every
 * request that it finds in a chunk of up to 64 KiB, which can be about 2,000. So the parser gets
 * the bytes of a connection in pieces with at most a dozen heads, and the next piece only when at
 * most one request is open. Until then the rest stays unparsed and the socket is not read, so
 * backpressure stops the client. Call this before the sniffer is installed.
 */
export function limitPipelining(
  server: Server,
  slices: Pick<Scheduler, "owe" | "run">,
  openRequests: (socket: Socket) => number,
): void {
  server.on("connection", (socket: Socket) => {
    parseInTurns(socket, slices, () => openRequests(socket) > 1, endOfPiece);
  });
}

/** What follows the last head stays with it: that is usually its body. */
function endOfPiece(bytes: Buffer): number {
  const headEnd = bytes.length <= PIECE_BYTES_MIN ? -1 : bytes.indexOf(HEAD_END, PIECE_BYTES_MIN);
  const end = headEnd + HEAD_END.length;
  return headEnd === -1 || !bytes.includes(HEAD_END, end) ? bytes.length : end;
}
