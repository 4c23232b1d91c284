/**
 * The UDP sockets of one address. An answer must come from the address that was asked (RFC 2181 §4.1),
 * and Node.js can't choose the source of a datagram. So `0.0.0.0` and `::` get one socket for each
 * address of the machine.
 */
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import type { Logger } from "@caucus/base";

const UNSENT_MAX = 1_024;
/** How soon a floating address is served after it has moved to this machine. */
const LOOK_EVERY_MS = 1_000;

export type Respond = (query: Buffer, client: string) => Buffer | undefined;

export class UdpSockets {
  readonly #sockets = new Map<string, Socket>();
  readonly #respond: Respond;
  readonly #interfaces: typeof networkInterfaces;
  #timer: NodeJS.Timeout | undefined;

  constructor(respond: Respond, interfaces: typeof networkInterfaces = networkInterfaces) {
    this.#respond = respond;
    this.#interfaces = interfaces;
  }

  /** Rejects with the system's error if the port can't be had. */
  async listen(host: string, port: number, logger: Logger): Promise<void> {
    const isWildcard = host === "0.0.0.0" || host === "::";
    const addresses = isWildcard ? this.#addressesOf(host) : [host];
    if (addresses === undefined) {
      logger.warn(
        "the addresses of this machine can't be listed, so DNS over UDP answers only from its main one",
      );
    }
    for (const address of addresses ?? [host]) {
      await this.#bind(address, port).catch((error: NodeJS.ErrnoException) => {
        // A new IPv6 address is listed a moment before it can be used.
        if (!isWildcard || error.code !== "EADDRNOTAVAIL") throw error;
      });
    }
    if (isWildcard && addresses !== undefined)
      this.#timer = setInterval(() => this.#follow(host, port), LOOK_EVERY_MS);
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all([...this.#sockets.keys()].map((address) => this.#release(address)));
  }

  #follow(host: string, port: number): void {
    const addresses = this.#addressesOf(host) ?? [...this.#sockets.keys()];
    for (const old of this.#sockets.keys()) if (!addresses.includes(old)) void this.#release(old);
    // An address that can't be bound yet is tried again at the next look.
    for (const address of addresses) this.#bind(address, port).catch(() => {});
  }

  /** Undefined where the system forbids asking, as a sandbox without netlink sockets does. */
  #addressesOf(wildcard: string): string[] | undefined {
    try {
      return Object.entries(this.#interfaces()).flatMap(([name, all = []]) =>
        all
          .filter(({ family }) => family === "IPv4" || wildcard === "::")
          .map(({ address, scopeid }) => (scopeid ? `${address}%${name}` : address)),
      );
    } catch {
      return undefined;
    }
  }

  async #bind(host: string, ownPort: number): Promise<void> {
    if (this.#sockets.has(host)) return;
    const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
    this.#sockets.set(host, socket);
    // An error after binding concerns one client.
    socket.on("error", () => {});
    socket.on("message", (bytes, { address, port }) => {
      if (port === 0 || socket.getSendQueueCount() >= UNSENT_MAX) return;
      const answer = this.#respond(bytes, address);
      if (answer !== undefined) socket.send(answer, port, address);
    });
    try {
      await once(socket.bind(ownPort, host), "listening");
    } catch (thrown) {
      await this.#release(host);
      throw thrown;
    }
  }

  #release(host: string): Promise<void> {
    const socket = this.#sockets.get(host);
    this.#sockets.delete(host);
    return new Promise((closed) => socket?.close(closed) ?? closed());
  }
}
