import type { Server, ServerResponse } from "node:http";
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

/** Longer than a blocking query of Consul, and than the caller of a large deletion waits, in ms. */
const ANSWER_MS_MAX = 660_000;

/**
 * Listens for a response's `timeout`. A client that has sent its request and waits for the answer is not idle, also
 * on an agent that passes it on. The first byte of the answer starts the connection's timer again.
 */
export function closeUnlessAnswerIsDue(this: ServerResponse, socket: Socket): void {
  if (this.headersSent || !this.req.complete) return void socket.destroy();
  const timer = setTimeout(() => this.headersSent || socket.destroy(), ANSWER_MS_MAX).unref();
  this.once("close", () => clearTimeout(timer));
}
