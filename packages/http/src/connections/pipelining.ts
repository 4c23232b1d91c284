import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { TimeSlices } from "@caucus/node";
import { gateOf } from "@caucus/server";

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
  slices: Pick<TimeSlices, "owe" | "run">,
  openRequests: (socket: Socket) => number,
): void {
  server.on("connection", (socket: Socket) => {
    const mayParse = gateOf(socket, slices);
    const [parse] = socket.listeners("data") as [(bytes: Buffer) => void];
    const parsePiece = (bytes: Buffer): void => {
      if (openRequests(socket) > 1 || !mayParse(bytes)) {
        socket.pause();
        socket.unshift(bytes);
        return;
      }
      const end = endOfPiece(bytes);
      if (end < bytes.length) {
        socket.pause();
        socket.unshift(bytes.subarray(end));
        // Takes effect in a later tick, unless the parser has by then paused the socket or handed
        // it to a WebSocket.
        socket.resume();
      }
      parse(end === bytes.length ? bytes : bytes.subarray(0, end));
    };
    socket.off("data", parse);
    // On an upgrade, Node calls `off("data", parse)`. That removes `parsePiece` too, because its
    // `listener` property is `parse`.
    socket.on("data", Object.assign(parsePiece, { listener: parse }));
  });
}

/** What follows the last head stays with it: that is usually its body. */
function endOfPiece(bytes: Buffer): number {
  const headEnd = bytes.length <= PIECE_BYTES_MIN ? -1 : bytes.indexOf(HEAD_END, PIECE_BYTES_MIN);
  const end = headEnd + HEAD_END.length;
  return headEnd === -1 || !bytes.includes(HEAD_END, end) ? bytes.length : end;
}
