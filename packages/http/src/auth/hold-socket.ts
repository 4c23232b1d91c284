import { CaucusError } from "@caucus/base";
import type { Caller, RequiredPermission } from "@caucus/node";
import { CLOSE_CODES, type WebSocket } from "../websockets/accept-websockets.ts";

/** Closes a WebSocket once its client no longer has what is demanded. Calls `ending` before that. */
export function holdSocket(
  socket: WebSocket,
  caller: Caller,
  demands: readonly RequiredPermission[],
  ending: (error: CaucusError) => void = () => {},
): void {
  const end = (error: CaucusError): void => {
    ending(error);
    const { code, reason = code } = error;
    const isPassing = code === "unavailable" || code === "rate_limited";
    socket.close(isPassing ? CLOSE_CODES.tryLater : CLOSE_CODES.refused, reason);
  };
  try {
    const hold = caller.hold(demands, end);
    socket.once("close", () => hold.release());
  } catch (thrown) {
    end(CaucusError.from(thrown));
  }
}
