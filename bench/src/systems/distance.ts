/** The same delay between the members of any system. Clients stay beside their members. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { close, portOf, startSlowGossip, startSlowLink } from "@caucus/base/testing";
import { medianOf } from "../report/median.ts";

const ECHOES = 21;

/** Leads from the ports that the members advertise to their own. Returns the function that ends this. */
export async function startDistance(
  ownPorts: readonly number[],
  publicPorts: readonly number[],
  roundTripMs: number,
): Promise<() => void> {
  const parts = await Promise.all([
    ...ownPorts.map((port, at) => startSlowLink(port, roundTripMs / 2, publicPorts[at])),
    startSlowGossip(ownPorts, publicPorts, roundTripMs / 2),
  ]);
  return () => {
    for (const part of parts) part.close();
  };
}

/** What such a link really takes, in ms. Timers are coarse, which matters for short distances. */
export async function measureRoundTrip(roundTripMs: number): Promise<number> {
  const echo = createServer({ noDelay: true }, (peer) => peer.on("error", () => {}).pipe(peer));
  await once(echo.listen(0, "127.0.0.1"), "listening");
  const link = await startSlowLink(portOf(echo), roundTripMs / 2);
  const socket = connect({ host: "127.0.0.1", port: link.port, noDelay: true });
  const timesMs: number[] = [];
  while (timesMs.length < ECHOES) {
    const beganMs = performance.now();
    socket.write("x");
    await once(socket, "data");
    timesMs.push(performance.now() - beganMs);
  }
  socket.destroy();
  link.close();
  await close(echo);
  return medianOf(timesMs);
}
