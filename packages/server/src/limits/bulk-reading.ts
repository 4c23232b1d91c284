/** When the bytes of a connection are read and parsed: in turns, and not while its body waits for memory. */
import type { Socket } from "node:net";
import type { Scheduler } from "@caucus/base";

/** Smaller chunks are parsed at once: nearly all requests without a large body are smaller. */
const LARGE_CHUNK_BYTES = 4 * 1024;
const PAUSED_BYTES_MAX = 16 * 1024;

/**
 * H34: connections that bring much data take turns (N65). Otherwise one turn of the event loop would
 * parse up to 2 MiB of each of them, and as Node accepts only one connection per turn, new clients
 * would wait for seconds.
 *
 * Call this once Node's HTTP server has the socket. While `isHeld`, nothing is parsed and the socket
 * is paused. `endOfPiece` says how much of a chunk is parsed at a time.
 */
export function parseInTurns(
  socket: Socket,
  slices: Pick<Scheduler, "owe" | "run">,
  isHeld?: () => boolean,
  endOfPiece?: (bytes: Buffer) => number,
): void {
  const mayParse = gateOf(socket, slices);
  const [parse] = socket.listeners("data") as [(bytes: Buffer) => void];
  let isNew = true;
  const parsePiece = (bytes: Buffer): void => {
    // The deadline for the first head runs already, so that must not wait behind others' bodies.
    const piece = isNew ? bytes.subarray(0, LARGE_CHUNK_BYTES - 1) : bytes;
    isNew = false;
    if (isHeld?.() || !mayParse(piece)) {
      socket.pause().unshift(bytes);
      return;
    }
    const end = endOfPiece?.(piece) ?? piece.length;
    if (end < bytes.length) {
      socket.pause().unshift(bytes.subarray(end));
      // Takes effect in a later tick, unless the parser has by then paused the socket or handed
      // it to a WebSocket.
      socket.resume();
    }
    parse(end === bytes.length ? bytes : bytes.subarray(0, end));
  };
  // On an upgrade, Node calls `off("data", parse)`. That removes `parsePiece` too, because its
  // `listener` property is `parse`.
  socket.off("data", parse).on("data", Object.assign(parsePiece, { listener: parse }));
}

/**
 * Returns the gate of one connection, which tells whether a chunk may be parsed now. If not, the
 * caller must put the chunk back and pause the socket. The socket resumes when its turn comes.
 */
export function gateOf(
  socket: Pick<Socket, "resume">,
  slices: Pick<Scheduler, "owe" | "run">,
): (chunk: Uint8Array) => boolean {
  let isWaiting = false;
  let isCalled = false;
  return ({ length }) => {
    // Other code may have resumed the socket before its turn.
    if (isWaiting) return false;
    if (length < LARGE_CHUNK_BYTES || isCalled) {
      isCalled = false;
      return true;
    }
    isWaiting = true;
    let isAsking = true;
    slices.run("reading", () => {
      slices.owe(length);
      isWaiting = false;
      if (isAsking) return;
      isCalled = true;
      socket.resume();
    });
    isAsking = false;
    return !isWaiting;
  };
}

/** H31: a paused socket stops reading after one full chunk. By default it would take two, and so would its request. */
export function bufferOneChunk(socket: Socket): void {
  Reflect.get(socket, "_readableState").highWaterMark = PAUSED_BYTES_MAX;
}

interface Handle {
  reading?: boolean;
  readStart(): void;
  readStop(): void;
}

/**
 * H31: leaves a body in the system's buffers while it waits for memory. Pausing the socket would not do:
 * Node.js would still fill the buffers of the socket and of the request, which no budget counts.
 */
export function withoutReading(socket: Socket, waiting: Promise<void>): Promise<void> {
  const handle = (): Handle | undefined => Reflect.get(socket, "_handle") ?? undefined;
  const stopped = handle();
  stopped?.readStop();
  // If Node.js had stopped by itself, it would otherwise begin again as soon as the socket's buffer is parsed.
  if (stopped !== undefined) stopped.reading = true;
  // If Node.js has stopped reading meanwhile, it also decides when to go on.
  return waiting.finally(() => handle()?.reading === true && handle()?.readStart());
}
