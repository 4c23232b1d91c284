import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { type Logger, listenError, silentLogger } from "@caucus/base";
import { canonicalHost, formatSocketAddress, type SocketAddress } from "../core/socket-address.ts";
import { DATAGRAM_BYTES_MAX } from "../wire/limits.ts";
import type { DatagramHandler, DatagramPort, DatagramTransport } from "./ports.ts";

/**
 * Maximum number of bytes passed to the socket that the system has not accepted yet. Further
 * datagrams are dropped.
 */
const UNSENT_BYTES_MAX = 4 * 1024 * 1024;
/** Must hold a burst of replies until the event loop reads them. */
const RECEIVE_BUFFER_BYTES = 1024 * 1024;
/** macOS refuses a datagram that is larger than this buffer, whose default there is 9,216 bytes. */
const SEND_BUFFER_BYTES = 256 * 1024;
/** A warning says when this many datagrams were not sent within WARNING_MS, once in that time. */
const WARNED_UNSENT = 10;
const WARNING_MS = 600_000;

/** UDP over IPv4 or IPv6, depending on the listen address. `::` also reaches IPv4 hosts. */
export class UdpTransport implements DatagramTransport {
  readonly #logger: Logger;

  constructor(logger: Logger = silentLogger) {
    this.#logger = logger;
  }

  async open(listen: SocketAddress, onDatagram: DatagramHandler): Promise<DatagramPort> {
    const socket = createSocket({
      type: listen.host.includes(":") ? "udp6" : "udp4",
      recvBufferSize: RECEIVE_BUFFER_BYTES,
      sendBufferSize: SEND_BUFFER_BYTES,
    });
    try {
      socket.bind({ address: listen.host, port: listen.port, exclusive: true });
      await once(socket, "listening");
    } catch (cause) {
      socket.close();
      throw listenError(cause, `${formatSocketAddress(listen)} (UDP)`, "listenAddress");
    }
    return new UdpPort(socket, onDatagram, this.#logger);
  }
}

class UdpPort implements DatagramPort {
  readonly localAddress: SocketAddress;
  readonly #socket: Socket;
  readonly #logger: Logger;
  readonly #isIpv6: boolean;
  #closed: Promise<void> | undefined;
  #unsent = 0;
  #recent = { sinceMs: Number.NEGATIVE_INFINITY, unsent: 0 };

  constructor(socket: Socket, onDatagram: DatagramHandler, logger: Logger) {
    this.#socket = socket;
    this.#logger = logger;
    const { address, port, family } = socket.address();
    this.localAddress = { host: canonicalHost(address) ?? address, port };
    this.#isIpv6 = family === "IPv6";
    socket.on("message", (datagram, from) => {
      if (this.#closed !== undefined) return;
      // Readers are faster on plain arrays, and subarray() of a Buffer is slow.
      const { buffer, byteOffset, length } = datagram;
      onDatagram(new Uint8Array(buffer, byteOffset, length), {
        host: canonicalHost(from.address) ?? from.address,
        port: from.port,
      });
    });
    // After binding, errors concern single datagrams, for example because no process listens on a
    // port.
    socket.on("error", (error) =>
      this.#logger.debug("gossip socket error", { error: error.message }),
    );
  }

  get unsent(): number {
    return this.#unsent;
  }

  send(datagram: Uint8Array, to: SocketAddress): void {
    if (this.#closed !== undefined) return;
    if (this.#socket.getSendQueueSize() > UNSENT_BYTES_MAX) {
      this.#notSent(datagram, to, "the system does not take datagrams as fast as they come");
      return;
    }
    // IPv6 could carry slightly more, but no receiver has room for it.
    if (datagram.length > DATAGRAM_BYTES_MAX) {
      this.#notSent(
        datagram,
        to,
        `it must have at most ${DATAGRAM_BYTES_MAX} bytes, not ${datagram.length}`,
      );
      return;
    }
    const isMapped = this.#isIpv6 && !to.host.includes(":");
    const host = isMapped ? `::ffff:${to.host}` : to.host;
    try {
      this.#socket.send(datagram, to.port, host, (error) => {
        if (error !== null) this.#notSent(datagram, to, error.message);
      });
    } catch (error) {
      // This happens, for example, with port 0: addresses come from other nodes and can be
      // anything.
      this.#notSent(datagram, to, String(error));
    }
  }

  close(): Promise<void> {
    this.#closed ??= new Promise((resolve) => this.#socket.close(() => resolve()));
    return this.#closed;
  }

  /** Counts across successes: short datagrams may get through while every long one fails. */
  #notSent({ length: bytes }: Uint8Array, to: SocketAddress, error: string): void {
    this.#unsent += 1;
    const fields = { to: formatSocketAddress(to), bytes, error };
    this.#logger.debug("a gossip datagram was not sent", fields);
    const nowMs = performance.now();
    if (nowMs - this.#recent.sinceMs > WARNING_MS) this.#recent = { sinceMs: nowMs, unsent: 0 };
    if (++this.#recent.unsent !== WARNED_UNSENT) return;
    this.#logger.warn("sending gossip keeps failing, so other nodes may miss news of this one", {
      ...fields,
      unsent: this.#unsent,
    });
  }
}
