/** What a slow link is for TCP, for the datagrams between nodes that have public ports. */
import { createSocket } from "node:dgram";
import { once } from "node:events";

const HOST = "127.0.0.1";

/** A datagram for a public port arrives late at the node's own port, and comes from the sender's public port. */
export async function startSlowGossip(
  ownPorts: readonly number[],
  publicPorts: readonly number[],
  delayMs: number,
): Promise<{ close(): void }> {
  const sockets = publicPorts.map((port) => createSocket("udp4").bind(port, HOST));
  await Promise.all(sockets.map((socket) => once(socket, "listening")));
  for (const [at, socket] of sockets.entries()) {
    socket.on("message", (bytes, { port }) => {
      setTimeout(() => sockets[ownPorts.indexOf(port)]?.send(bytes, ownPorts[at], HOST), delayMs);
    });
  }
  return {
    close(): void {
      for (const socket of sockets.splice(0)) socket.close();
    },
  };
}
