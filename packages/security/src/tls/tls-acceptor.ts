/**
 * The server's end of TLS, for sockets that something else has accepted. They pass through a
 * `tls.Server` that never listens, because a bare `TLSSocket` would not verify the client.
 */

import type { Duplex } from "node:stream";
import { createServer, type Server, type TLSSocket } from "node:tls";
import { ConnectionRoom, peerTimeout } from "@caucus/base";
import { CLUSTER_SERVER_NAME } from "../certificates/authority.ts";
import { pemBlocks } from "../certificates/own-certificates.ts";
import { ClientRules } from "./client-rules.ts";
import { HandshakeQueue } from "./handshake-queue.ts";
import type { SecurityMaterial } from "./security-material.ts";
import { PEER_SERVER_NAME, type TlsContexts } from "./tls-contexts.ts";
import { identify, NOBODY, type TlsIdentity } from "./tls-identity.ts";

/** Time limit for a whole handshake, however steadily its bytes trickle in, in ms. */
export const HANDSHAKE_MS = 10_000;

/** A further handshake replaces the oldest, so those that never finish keep nobody out. */
export const HANDSHAKES_MAX = 1_024;

/** `closed`: by the client, or by this node to make room. */
export type HandshakeFailure = "timeout" | "protocol" | "closed";

const identities = new WeakMap<object, TlsIdentity>();

/** Who has opened this connection to the node, as verified once in its handshake. */
export function identityOf(socket: object): TlsIdentity {
  return identities.get(socket) ?? NOBODY;
}

const servedSecrets = new WeakMap<object, number>();

/** The id of the secret whose certificate a client was served. Undefined for the operator's, and between members. */
export function servedSecretOf(socket: object): number | undefined {
  return servedSecrets.get(socket);
}

/** Whether the first bytes of a connection begin a TLS handshake. */
export function beginsTls(bytes: Uint8Array): boolean {
  return bytes[0] === 0x16;
}

export interface HandshakeOptions {
  /** What a client gets that offers both `h2` and `http/1.1`. Default false. */
  readonly prefersHttp2?: boolean;
  /** Default 10,000. */
  readonly timeoutMs?: number;
  /** H265: it waits while memory is short, until others are `admitted`. Default false. */
  readonly isOfClient?: boolean;
  /** Called when it has its first turn. */
  readonly begins?: () => void;
}

/** Node offers no public way from a TLS socket to the one below it. */
type Accepted = TLSSocket & { readonly _parent: Duplex };

export class TlsAcceptor {
  readonly failures: Record<HandshakeFailure, number> = { timeout: 0, protocol: 0, closed: 0 };
  readonly #room = new ConnectionRoom<Duplex>({ max: HANDSHAKES_MAX, quietMs: 0, nowMs: () => 0 });
  readonly #queue = new HandshakeQueue();
  readonly #handshakes = new WeakMap<Duplex, (outcome: TLSSocket | HandshakeFailure) => void>();
  /** The open connections that have an identity, each with what it was verified against. */
  readonly #verified = new Map<TLSSocket, SecurityMaterial>();
  #server: Server;
  #http2Server: Server | undefined;
  #contexts: TlsContexts;
  #rules: ClientRules;

  constructor(contexts: TlsContexts) {
    this.#rules = new ClientRules(contexts.material);
    this.#server = this.#createServer(contexts);
    this.#contexts = contexts;
  }

  /** T32: applies to new connections, and closes the open ones whose certificate is no longer trusted. */
  use(contexts: TlsContexts): void {
    this.#server = this.#createServer(contexts);
    this.#http2Server = undefined;
    this.#rules = new ClientRules(contexts.material);
    this.#contexts = contexts;
    for (const [socket, material] of this.#verified) {
      const identity = this.#rules.judge(socket, identityOf(socket));
      if (identity.kind === "none" || !isStillTrusted(identity, material, contexts.material))
        socket.destroy();
    }
  }

  /** The number of open connections whose certificate comes from the secret with `keyId`. */
  connectionsUnder(keyId: number): number {
    const all = [...this.#verified.keys()].map(identityOf);
    return all.filter((identity) => identity.kind !== "none" && identity.issuer === keyId).length;
  }

  /** Calls `secured` after the handshake. If that fails, closes `socket` instead. */
  accept(
    socket: Duplex,
    secured: (socket: TLSSocket) => void,
    options: HandshakeOptions = {},
  ): void {
    const { allowHalfOpen } = socket;
    let cancel: (() => void) | undefined;
    const end = (outcome: TLSSocket | HandshakeFailure): void => {
      if (!this.#handshakes.delete(socket)) return;
      cancel?.();
      this.#room.leave(socket);
      this.#queue.leave(socket);
      if (typeof outcome === "string") {
        this.failures[outcome]++;
        socket.destroy();
      } else {
        outcome.allowHalfOpen = allowHalfOpen;
        secured(outcome);
      }
    };
    // A client that hangs up during the handshake must not keep its place.
    socket.allowHalfOpen = false;
    socket.on("error", () => {}).once("close", () => end("closed"));
    this.#handshakes.set(socket, end);
    // Until its first turn, it waits for this node. So it replaces no other one, and its time does not run.
    this.#queue.enter(socket, options.isOfClient === true, () => {
      options.begins?.();
      cancel = peerTimeout(options.timeoutMs ?? HANDSHAKE_MS, () => end("timeout"));
      this.#room.enter(socket);
      this.#serverFor(options).emit("connection", socket);
    });
  }

  /** Call when the connection on top of `socket` has passed the limits of its port. */
  admitted(socket: Duplex): void {
    this.#queue.admitted(socket);
  }

  #serverFor({ prefersHttp2 }: HandshakeOptions): Server {
    if (prefersHttp2 !== true) return this.#server;
    const serverOptions = { ...this.#contexts.serverOptions, ALPNProtocols: ["h2", "http/1.1"] };
    this.#http2Server ??= this.#createServer({ ...this.#contexts, serverOptions });
    return this.#http2Server;
  }

  #createServer({ byName, material, serverOptions }: TlsContexts): Server {
    // Noted when the CAs are chosen: a client may give another name in a second hello.
    const peers = new WeakSet<object>();
    const server = createServer({
      ...serverOptions,
      SNICallback(this: TLSSocket, name, use) {
        if (name === PEER_SERVER_NAME) peers.add(this);
        use(null, byName.get(name));
      },
    });
    server.on("tlsClientError", ({ code }: NodeJS.ErrnoException, socket: Accepted) => {
      this.#handshakes.get(socket._parent)?.(code?.startsWith("ERR_SSL") ? "protocol" : "closed");
    });
    server.on("secureConnection", (socket: Accepted) => {
      socket.on("error", () => socket.destroy());
      const identity = this.#rules.judge(socket, identify(socket, material, peers.has(socket)));
      identities.set(socket, identity);
      const isDerived = material.server === undefined || socket.servername === CLUSTER_SERVER_NAME;
      if (isDerived && !peers.has(socket)) servedSecrets.set(socket, material.ring[0].keyId);
      if (identity.kind !== "none") {
        this.#verified.set(socket, material);
        socket.once("close", () => this.#verified.delete(socket));
      }
      // A secret may have been removed during the handshake.
      const isTrusted = isStillTrusted(identity, material, this.#contexts.material);
      this.#handshakes.get(socket._parent)?.(isTrusted ? socket : "closed");
    });
    return server;
  }
}

function isStillTrusted(
  identity: TlsIdentity,
  then: SecurityMaterial,
  now: SecurityMaterial,
): boolean {
  if (identity.kind === "none") return true;
  if (identity.issuer === "clientCa") return keepsAll(then.clientCa, now.clientCa);
  if (identity.issuer === "peer") return keepsAll(then.peer?.ca, now.peer?.ca);
  return now.ring.some(({ keyId }) => keyId === identity.issuer);
}

/** TLS does not tell which CA of a file has vouched for a connection, so all of them must stay. */
function keepsAll(then = "", now = ""): boolean {
  if (then === now) return true;
  const kept = pemBlocks(now);
  return pemBlocks(then).every((block) => kept.includes(block));
}
