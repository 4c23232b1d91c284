import type { ClientRequest } from "node:http";

/** The timeout of each step of connecting: the lookup, TCP and TLS. */
const STEP_MS_MAX = 2_000;

/** Calls `begin` once the request has a connection. Ends the request if a step takes too long. */
export function whenConnected(sending: ClientRequest, begin: () => void): void {
  const timer = setTimeout(() => {
    sending.destroy(new Error(`no connection within ${STEP_MS_MAX} ms`));
  }, STEP_MS_MAX);
  const connected = (): void => {
    clearTimeout(timer);
    begin();
  };
  sending.once("close", () => clearTimeout(timer));
  sending.once("socket", (socket) => {
    if (!socket.connecting) return connected();
    for (const step of ["lookup", "connect"]) socket.once(step, () => timer.refresh());
    socket.once(sending.protocol === "https:" ? "secureConnect" : "connect", connected);
  });
}
