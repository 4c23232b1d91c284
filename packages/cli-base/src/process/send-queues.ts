/**
 * H266: Linux queues up to 4 MiB for each client that reads slowly. That counts to the limit of a cgroup v2, but the
 * guard does not see it.
 */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { libcFunction } from "./libc.ts";

const ACCEPTED = "net.server.socket";
const [IPPROTO_TCP, TCP_NOTSENT_LOWAT] = [6, 25];
/** Bytes that are on their way don't count, so a distant client is not slowed down. */
const UNSENT_BYTES_MAX: Int32Array = Int32Array.of(128 * 1_024);

/** For each connection that this process accepts until `ended`. */
export function limitSendQueues(ended: AbortSignal): void {
  const setOption = libcFunction("int setsockopt(int, int, int, const int *, unsigned int)");
  const limit = (message: unknown): void => {
    const { socket } = message as { socket: Socket };
    const fd: number | undefined = Reflect.get(socket, "_handle")?.fd;
    if (fd !== undefined)
      setOption(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, UNSENT_BYTES_MAX, UNSENT_BYTES_MAX.byteLength);
  };
  subscribe(ACCEPTED, limit);
  ended.addEventListener("abort", () => unsubscribe(ACCEPTED, limit));
}
