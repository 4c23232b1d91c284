import type { ClientRequest } from "node:http";

/** The timeout of each step of connecting: the lookup, TCP and TLS. */
const STEP_MS_MAX = 2_000;

/**
 * H264: for how long the last member that is left may take for each further step, once its system has taken the
 * connection. Behind a crowd, that takes seconds, and giving up would only fail the client.
 */
export const LAST_MEMBER_MS_MAX = 15_000;

/** Calls `begin` once the request has a connection. Ends the request if a step takes too long. */
export function whenConnected(
  sending: ClientRequest,
  isLastMember: boolean,
  begin: () => void,
): void {
  let timer: NodeJS.Timeout | undefined;
  const allow = (ms: number): void => {
    clearTimeout(timer);
    timer = setTimeout(() => sending.destroy(new Error(`no connection within ${ms} ms`)), ms);
  };
  const connected = (): void => {
    clearTimeout(timer);
    begin();
  };
  allow(STEP_MS_MAX);
  sending.once("close", () => clearTimeout(timer));
  sending.once("socket", (socket) => {
    if (!socket.connecting) return connected();
    socket.once("lookup", () => timer?.refresh());
    socket.once("connect", () => allow(isLastMember ? LAST_MEMBER_MS_MAX : STEP_MS_MAX));
    socket.once(sending.protocol === "https:" ? "secureConnect" : "connect", connected);
  });
}
