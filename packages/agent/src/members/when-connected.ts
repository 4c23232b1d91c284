import type { ClientRequest } from "node:http";

/** The usual timeout of each step of connecting. The lookup and TCP never get more. */
export const STEP_MS = 2_000;

/** H264: the member's system has taken the connection, but the member has not gone on in time. */
export class BusyError extends Error {}

/**
 * Calls `begin` once the request has a connection. Ends the request if a step takes too long, of which
 * the handshake of TLS may take `timeoutMs`.
 */
export function whenConnected(sending: ClientRequest, timeoutMs: number, begin: () => void): void {
  let timer: NodeJS.Timeout | undefined;
  const allow = (ms: number, Failure: new (why: string) => Error): void => {
    clearTimeout(timer);
    timer = setTimeout(() => sending.destroy(new Failure(`no connection within ${ms} ms`)), ms);
  };
  const connected = (): void => {
    clearTimeout(timer);
    begin();
  };
  allow(Math.min(STEP_MS, timeoutMs), Error);
  sending.once("close", () => clearTimeout(timer));
  sending.once("socket", (socket) => {
    if (!socket.connecting) return connected();
    socket.once("lookup", () => timer?.refresh());
    socket.once("connect", () => allow(timeoutMs, BusyError));
    socket.once(sending.protocol === "https:" ? "secureConnect" : "connect", connected);
  });
}
