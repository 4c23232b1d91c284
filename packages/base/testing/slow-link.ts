/** A distance on loopback: a TCP proxy that delays everything, in both directions. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { portOf } from "./free-ports.ts";

export interface SlowLink {
  /** Where callers connect. */
  readonly port: number;
  /** Breaks all connections. New ones are accepted. */
  cut(): void;
  close(): void;
}

/**
 * Leads from `port` (default: any) to `targetPort`, with `delayMs` each way. What a caller sends
 * first is held for one more round trip, which TCP's own handshake would take.
 */
export async function startSlowLink(
  targetPort: number,
  delayMs: number,
  port: number = 0,
): Promise<SlowLink> {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (caller) => {
    const callee = connect({
      ...{ host: "127.0.0.1", port: targetPort },
      ...{ noDelay: true, allowHalfOpen: true },
    });
    for (const socket of [caller, callee]) {
      sockets.add(socket.on("error", () => {}).on("close", () => sockets.delete(socket)));
    }
    const nowMs = performance.now();
    carry(caller, callee, delayMs, nowMs + 2 * delayMs);
    carry(callee, caller, delayMs, nowMs);
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  const cut = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  const close = (): void => {
    server.close();
    cut();
  };
  return { port: portOf(server), cut, close };
}

function carry(from: Socket, to: Socket, delayMs: number, openMs: number): void {
  let last: Promise<unknown> = Promise.resolve();
  const later = (arrive: () => void): void => {
    const nowMs = performance.now();
    const waitMs = Math.max(nowMs, openMs) + delayMs - nowMs;
    const due = new Promise((resolve) => setTimeout(resolve, waitMs).unref());
    last = last.then(() => due).then(arrive);
  };
  from.on("data", (bytes) => later(() => to.write(bytes)));
  from.on("end", () => later(() => to.end()));
  from.on("close", () => later(() => to.destroySoon()));
}
