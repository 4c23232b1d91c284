/** A bad network on loopback: a TCP proxy with a long queue, which can also lose one direction. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export type Direction = "forth" | "back";

export interface NarrowLink {
  readonly address: string;
  /** From now on, nothing travels in this direction, not even the end of a connection. */
  lose(direction: Direction): void;
  close(): void;
}

const PIECE_BYTES = 8_192;

export async function startNarrowLink(target: string, bytesPerMs: number): Promise<NarrowLink> {
  const sockets: Socket[] = [];
  let lost: Direction | undefined;
  const carry = (from: Socket, to: Socket, direction: Direction): void => {
    let last: Promise<unknown> = Promise.resolve();
    const later = (bytes: number, arrive: () => void): void => {
      last = last
        .then(() => new Promise((resolve) => setTimeout(resolve, bytes / bytesPerMs).unref()))
        .then(() => lost === direction || arrive());
    };
    sockets.push(from.on("error", () => {}));
    from.on("end", () => later(0, () => to.end()));
    from.on("data", (bytes: Buffer) => {
      for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
        const piece = bytes.subarray(at, at + PIECE_BYTES);
        later(piece.length, () => to.write(piece));
      }
    });
  };
  const options = { noDelay: true, allowHalfOpen: true };
  const server = createServer(options, (caller) => {
    const callee = connect({ ...options, host: "127.0.0.1", port: Number(target.split(":")[1]) });
    carry(caller, callee, "forth");
    carry(callee, caller, "back");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    lose(direction) {
      lost = direction;
    },
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
