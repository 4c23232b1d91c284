import type { Socket } from "node:net";

/** A connection is closed if no query is completed, or no answer taken, for this long. */
const IDLE_MS = 10_000;
const QUERY_BYTES_MAX = 4_096;
const LENGTH_BYTES = 2;

/** Answers the queries of one connection in order: one for each turn of the event loop. */
export function serveTcp(socket: Socket, respond: (query: Buffer) => Buffer | undefined): void {
  const idle = setTimeout(() => socket.destroy(), IDLE_MS);
  let unread: Buffer = Buffer.alloc(0);
  let isAnswering = false;
  const next = (): void => {
    const length = unread.length < LENGTH_BYTES ? 0 : unread.readUInt16BE(0);
    if (length > QUERY_BYTES_MAX) socket.destroy();
    isAnswering = !socket.destroyed && unread.length >= LENGTH_BYTES + length;
    if (!isAnswering) {
      if (socket.readableEnded) socket.end();
      else socket.resume();
      return;
    }
    const answer = respond(unread.subarray(LENGTH_BYTES, LENGTH_BYTES + length));
    unread = unread.subarray(LENGTH_BYTES + length);
    if (answer === undefined) {
      socket.destroy();
      return;
    }
    idle.refresh();
    const framed = Buffer.concat([Buffer.of(answer.length >> 8, answer.length & 0xff), answer]);
    socket.pause().write(framed, () => setImmediate(next));
  };
  socket.on("data", (chunk: Buffer) => {
    unread = Buffer.concat([unread, chunk]);
    if (!isAnswering) next();
  });
  socket.on("end", () => isAnswering || socket.end());
  socket.on("error", () => {}).on("close", () => clearTimeout(idle));
}
