import type { Socket } from "node:net";
import { peerTimeout } from "@caucus/base";

/** An HTTP/2 connection begins with `PRI * HTTP/2.0`, and no HTTP/1 method is `PRI`. */
const PREFACE = Buffer.from("PRI");

/**
 * Calls `tell` as soon as the first bytes of the socket reveal its protocol, which takes one to
 * three bytes. The socket is then paused, and its bytes are put back. If it ends or fails before it
 * is handed over, it is destroyed.
 */
export function sniff(
  socket: Socket,
  timeoutMs: number,
  tell: (isHttp2: boolean, bytes: Buffer, handOver: () => boolean) => void,
): void {
  let seen: Buffer = Buffer.alloc(0);
  const cut = (): void => {
    socket.destroy();
  };
  const cancel = peerTimeout(timeoutMs, cut);

  const onData = (chunk: Buffer): void => {
    seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
    const compared = Math.min(seen.length, PREFACE.length);
    const matches = seen.subarray(0, compared).equals(PREFACE.subarray(0, compared));
    if (matches && compared < PREFACE.length) return;
    cancel();
    socket.off("data", onData);
    socket.pause();
    socket.unshift(seen);
    tell(matches, seen, handOver);
  };
  const handOver = (): boolean => {
    forget();
    return !socket.destroyed;
  };
  const forget = (): void => {
    cancel();
    socket.off("data", onData).off("end", cut).off("error", cut).off("close", forget);
  };
  socket.on("data", onData).on("end", cut).on("error", cut).on("close", forget);
}
