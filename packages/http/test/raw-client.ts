import { connect, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import type { HttpAddress } from "../src/options.ts";

/** A connection; `closed` resolves with everything that the server sent until the end. */
export interface Conversation {
  readonly socket: Socket;
  readonly closed: Promise<string>;
}

/** Far above the timeouts under test: if a connection stays open longer, the test fails. */
const PATIENCE_MS = 25_000;

/** With `tls`, the conversation is encrypted. */
export async function converse(
  address: HttpAddress,
  tls?: ConnectionOptions,
): Promise<Conversation> {
  const socket = tls === undefined ? connect(address) : connectTls({ ...address, ...tls });
  let heard = "";
  socket.setEncoding("latin1");
  socket.on("data", (text: string) => {
    heard += text;
  });
  // The server may also reset a connection. The `close` event then follows.
  socket.on("error", () => {});
  const closed = new Promise<string>((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new Error(`still open after ${PATIENCE_MS} ms; heard ${JSON.stringify(heard)}`));
      socket.destroy();
    }, PATIENCE_MS);
    socket.once("close", () => {
      clearTimeout(timer);
      resolve(heard);
    });
  });
  await new Promise<void>((resolve) => {
    socket.once(tls === undefined ? "connect" : "secureConnect", resolve);
  });
  return { socket, closed };
}

/** Sends each of `pieces` in a packet of its own, then waits until the connection closes. */
export async function say(
  address: HttpAddress,
  pieces: readonly string[],
  tls?: ConnectionOptions,
): Promise<string> {
  const { socket, closed } = await converse(address, tls);
  socket.setNoDelay(true);
  for (const piece of pieces) {
    await new Promise((resolve) => {
      socket.write(piece, "latin1", resolve);
    });
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
  }
  return closed;
}
