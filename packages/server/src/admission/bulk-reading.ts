import type { Socket } from "node:net";
import type { TimeSlices } from "@caucus/node";

/** Smaller chunks are parsed at once: nearly all requests without a large body are smaller. */
const LARGE_CHUNK_BYTES = 4 * 1024;

/**
 * H34: connections that bring much data take turns (N65). Otherwise one turn of the event loop would
 * parse up to 2 MiB of each of them, and as Node accepts only one connection per turn, new clients
 * would wait for seconds.
 *
 * Returns the gate of one connection, which tells whether a chunk may be parsed now. If not, the
 * caller must put the chunk back and pause the socket. The socket resumes when its turn comes.
 */
export function gateOf(
  socket: Pick<Socket, "resume">,
  slices: Pick<TimeSlices, "owe" | "run">,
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
    // A refusal changes nothing: who sends too much is refused when the request is judged.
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
