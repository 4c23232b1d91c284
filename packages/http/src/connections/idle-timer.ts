import type { Server } from "node:http";
import type { Socket } from "node:net";

/** Node waits this much longer for the next request than it tells its client, in ms. */
const KEEP_ALIVE_EXTRA_MS = 1_000;

/**
 * Node replaces the timer of a connection when a request begins and when it ends, with one that differs
 * only by that extra. Every read and write restarts the timer anyway, so the longer one is kept.
 */
export function keepIdleTimers(server: Server): void {
  server.on("connection", (socket: Socket) => {
    const replace = socket.setTimeout.bind(socket);
    socket.setTimeout = (timeoutMs, timedOut) => {
      const extraMs = (socket.timeout ?? 0) - timeoutMs;
      const isSame = timeoutMs > 0 && (extraMs === 0 || extraMs === KEEP_ALIVE_EXTRA_MS);
      return isSame && timedOut === undefined ? socket : replace(timeoutMs, timedOut);
    };
  });
}
