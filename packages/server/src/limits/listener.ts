/**
 * The front door of a port: takes a new connection through TLS and the limits, and finds its protocol.
 * After a handshake, the decrypted connection arrives like a new one, so all limits apply to it too.
 */

import { once } from "node:events";
import type { AddressInfo, Socket, Server as TcpServer } from "node:net";
import { TLSSocket } from "node:tls";
import { type Address, formatAddress, listenError, type Scheduler } from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import type { AccessControl } from "@caucus/node";
import { beginsTls, CLUSTER_SERVER_NAME, identityOf, type NodeSecurity } from "@caucus/security";
import { bufferOneChunk } from "./bulk-reading.ts";
import { CertificateDrain } from "./certificate-drain.ts";
import type { Connections } from "./connections.ts";
import type { ProbeLane } from "./probe-lane.ts";
import { sniff } from "./sniff.ts";
import { encryptInPieces } from "./tls-writes.ts";

/**
 * How many connections the system queues until Node.js accepts them, which it does at one per turn of
 * the event loop. When the queue is full, clients get no reply and retry after a second.
 */
export const BACKLOG = 4_096;

/**
 * For how long calls with a token keep a connection open after its certificate has expired. An agent
 * can't end a blocking query that it has forwarded, which takes up to ten minutes.
 */
const CUT_AFTER_MS = { member: 10_000, agent: 660_000 } as const;

/** A connection whose protocol is known. Its first bytes have been put back, and it is paused. */
export interface Newcomer {
  readonly socket: Socket;
  readonly firstBytes: Buffer;
  readonly isHttp2: boolean;
}

/** What an adapter does with the connections of its port. */
export interface PortProtocols {
  serve(newcomer: Newcomer): void;
  /** `reason` is undefined for a connection that lacks TLS; otherwise it names the limit. */
  refuse(newcomer: Newcomer, reason: string | undefined): void;
  /** Takes all of HTTP/2, with limits and checks of its own, as the server for members does. */
  readonly http2?: ((socket: Socket) => void) | undefined;
  /** A probe overtakes other connections. Both kinds get an extra place when the port is full. */
  urgencyOf?(firstBytes: Buffer): "probe" | "urgent" | undefined;
}

export interface ListenerParts {
  readonly connections: Connections;
  readonly lane: ProbeLane;
  readonly slices: Pick<Scheduler, "connectionCame">;
  readonly security: NodeSecurity | undefined;
  /** Certificates expire by the cluster's date. An agent has only its own clock. */
  readonly access?: Pick<AccessControl, "dateMs"> | undefined;
  /** A connection whose protocol is still unknown after this time is cut. */
  readonly sniffTimeoutMs: number;
  readonly handshake?: Parameters<NodeSecurity["accept"]>[2];
}

export class Listener {
  readonly #parts: ListenerParts;
  readonly #protocols: PortProtocols;
  #securedCount = 0;

  constructor(parts: ListenerParts, protocols: PortProtocols) {
    this.#parts = parts;
    this.#protocols = protocols;
  }

  accept(socket: Socket): void {
    const { connections, security, slices } = this.#parts;
    this.#receive(socket, security);
    // H263: without a rest, those that wait have their turn, and further ones wait in the system's queue.
    if (!connections.isBehind) slices.connectionCame();
  }

  /** `security` is undefined inside of TLS, and on a node without a secret. `below` carries the TLS. */
  #receive(socket: Socket, security: NodeSecurity | undefined, below: Socket = socket): void {
    const { connections, lane, sniffTimeoutMs } = this.#parts;
    const protocols = this.#protocols;
    // H36: a connection that was reset has no address, and would not count as its client's. Node.js
    // remembers an address that was read once.
    if (socket.remoteAddress === undefined) {
      socket.destroy();
      return;
    }
    bufferOneChunk(socket);
    connections.arrived(socket);
    sniff(socket, sniffTimeoutMs, (isHttp2, firstBytes, handOver) => {
      const newcomer = { socket, firstBytes, isHttp2 };
      const urgency = isHttp2 ? undefined : protocols.urgencyOf?.(firstBytes);
      const refuse = (reason: string | undefined): void => {
        connections.refused(socket);
        protocols.refuse(newcomer, reason);
      };
      const isTls = security !== undefined && beginsTls(firstBytes);
      const decide = (): void => {
        connections.hasTurn(socket);
        if (!handOver()) return;
        if (isTls) {
          const goOn = (secured: Socket): void => {
            connections.handedOver(socket);
            this.#receive(secured, undefined, socket);
          };
          // Nodes name the cluster in their first message, and never wait for memory.
          const isOfClient = !firstBytes.includes(CLUSTER_SERVER_NAME);
          const begins = (): void => connections.hasTurn(socket);
          connections.awaitsHandshake(socket);
          security.accept(socket, goOn, { ...this.#parts.handshake, isOfClient, begins });
        } else if (isHttp2 && protocols.http2 !== undefined) {
          connections.handedOver(socket);
          this.#parts.security?.admitted(below);
          protocols.http2(socket);
        } else if (security?.admitPlain(socket) === false) refuse(undefined);
        else {
          const refusal = connections.admit(socket, urgency !== undefined);
          if (refusal === undefined) {
            this.#parts.security?.admitted(below);
            this.#serve(newcomer);
          } else refuse(refusal);
        }
      };
      connections.awaitsTurn(socket);
      lane.run(socket, urgency === "probe" ? "watching" : "connecting", decide);
    });
  }

  #serve(newcomer: Newcomer): void {
    if (newcomer.socket instanceof TLSSocket) {
      encryptInPieces(newcomer.socket);
      this.#drainInTime(newcomer);
    }
    this.#protocols.serve(newcomer);
  }

  #drainInTime({ isHttp2, socket }: Newcomer): void {
    const { access, connections, security } = this.#parts;
    const identity = identityOf(socket);
    const drain = new CertificateDrain(socket);
    // HTTP/2 closes an idle drained connection by itself.
    const isIdle = (): boolean => !isHttp2 && connections.isQuiet(socket);
    this.#securedCount++;
    socket.once("close", () => this.#securedCount--);
    security?.whenOutdated(socket, () => drain.scheduleSoon(this.#securedCount, isIdle));
    // A member serves root for as long as its connection lasts, so only an agent makes it come back.
    if (identity.kind === "client" || (identity.kind === "root" && access === undefined)) {
      const dateMs = (): number => access?.dateMs() ?? Date.now();
      const cutAtMs = identity.expiresAtMs + (access ? CUT_AFTER_MS.member : CUT_AFTER_MS.agent);
      const mayClose = (): boolean =>
        isIdle() || (identity.kind === "client" && dateMs() >= cutAtMs);
      drain.schedule(identity.expiresAtMs, dateMs, mayClose);
    }
  }
}

/**
 * Port 0 lets the system choose. `lost` is told of each connection that can't be accepted later, most
 * likely for lack of file descriptors.
 * @throws CaucusError that names the address, and the `option` that changes it
 */
export async function listenOn(
  server: TcpServer,
  { host, port }: Address,
  option: string,
  lost: (error: Error) => void,
): Promise<Address> {
  try {
    server.listen({ host: (await resolveHost(host))[0], port, backlog: BACKLOG });
    await once(server, "listening");
  } catch (thrown) {
    throw listenError(thrown, formatAddress({ host, port }), option);
  }
  server.on("error", lost);
  const bound = server.address() as AddressInfo;
  return { host: bound.address, port: bound.port };
}
