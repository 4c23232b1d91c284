/** What both ends do with a session of HTTP/2. */
import type { Http2Session, SessionOptions } from "node:http2";
import type { RpcConfig } from "../rpc-config.ts";

/** Limit on bytes in flight, per stream and per connection. */
const WINDOW_BYTES: number = 4 * 1024 * 1024;

export function sessionOptions({ concurrentStreamsMax }: RpcConfig): SessionOptions {
  return {
    settings: {
      initialWindowSize: WINDOW_BYTES,
      maxConcurrentStreams: concurrentStreamsMax,
      // A pushed stream has no listener, so its failure would end the process.
      enablePush: false,
    },
    // In MB. Node ends streams at this limit, though the windows and the pacer bound them already.
    maxSessionMemory: 1_000_000,
  };
}

/** Widens the window of a connected session, and destroys it once a ping is not answered in time. */
export function keepAlive(session: Http2Session, config: RpcConfig): void {
  if (session.destroyed) return;
  session.setLocalWindowSize(WINDOW_BYTES);
  let answers = 0;
  const ping = (): void => {
    if (session.destroyed) return;
    const before = answers;
    // After a pause of this process, the answer may be waiting in the socket.
    const judge = (): void => {
      if (answers === before) session.destroy();
    };
    timer = setTimeout(() => setImmediate(judge), config.keepAliveTimeoutMs).unref();
    // A session that is closing can't ping. Its last calls have until the timeout.
    if (session.closed) return;
    session.ping((error) => {
      if (error !== null) return;
      answers += 1;
      clearTimeout(timer);
      timer = setTimeout(ping, config.keepAliveMs).unref();
    });
  };
  let timer = setTimeout(ping, config.keepAliveMs).unref();
  session.once("close", () => clearTimeout(timer));
}
