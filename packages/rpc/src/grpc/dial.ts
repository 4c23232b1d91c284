/** Opens connections to other nodes: plain ones, or TLS in which the callee proves to be a member. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { parseAddress, parseIp } from "@caucus/base";
import {
  type NodeSecurity,
  type TlsIdentity,
  type TlsRefusal,
  whyNotMember,
} from "@caucus/security";
import {
  type ChannelCredentials,
  Client,
  connectivityState,
  credentials,
  type experimental,
} from "@grpc/grpc-js";
import type { RpcConfig } from "../rpc-config.ts";
import { clientOptions } from "./channel-options.ts";
import { refusedCallee } from "./grpc-status.ts";
import { resolvedBy } from "./name-resolver.ts";
import { CONNECT_MS_MAX, type Reach } from "./reach.ts";

export interface DialContext {
  readonly config: RpcConfig;
  readonly reach: Reach;
  /** Undefined on a node without a secret. */
  readonly security?: NodeSecurity | undefined;
}

export interface Callee {
  readonly address: string;
  /** The member that must answer. Default: any member. */
  readonly key?: string;
  /** Called with the callee's identity once TLS has proved it. */
  readonly proved?: (identity: TlsIdentity) => void;
}

export type DialedClient = Client & {
  /** Call on an answer that the callee gives at once. The first one measures the address (T34). */
  readonly answered: () => void;
};

/** What OpenSSL reports when a handshake is answered in plain HTTP/1.1 or HTTP/2. */
const NOT_TLS = /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;

/**
 * Returns a client with a connection of its own. None outlasts `close` for long, whatever
 * gRPC does with it: one that stayed would hold up the rotation of a secret.
 */
export function dial(callee: Callee, context: DialContext): DialedClient {
  const { config, security } = context;
  const sockets = new Set<Socket>();
  let isClosed = false;
  const own = (socket: Socket): void => {
    // After a refused connection, gRPC tries once more, even if the client was closed meanwhile.
    if (isClosed) {
      socket.destroy();
      close();
      throw new Error("the client is closed");
    }
    sockets.add(socket.once("close", () => sockets.delete(socket)));
  };
  const chosen = credentialsOf(async (socket) => {
    own(socket);
    if (security === undefined) return { socket, secure: false };
    const secured = await secure(socket, callee, security);
    // In mixed mode, a plain connection may have taken the place of the first.
    if (!secured.secure) own(secured.socket);
    return secured;
  });
  const client = timedClient(callee, chosen, context);
  const closeOnce = client.close.bind(client);
  function close(): void {
    isClosed = true;
    closeOnce();
    // gRPC resolves an IP address at the end of the turn. If the client was closed meanwhile, that
    // opens it again, and its pings keep the connection for ever.
    setImmediate(closeOnce);
    // gRPC forgets a socket whose handshake is under way. Others get time to send what they have.
    for (const socket of sockets)
      setTimeout(() => socket.destroy(), config.handshakeTimeoutMs).unref();
  }
  return Object.assign(client, { close });
}

/** A client that takes names from `reach`, and tells it how long connecting took. */
function timedClient(
  { address }: Callee,
  chosen: ChannelCredentials,
  { config, reach }: DialContext,
): DialedClient {
  let begunMs = performance.now();
  const parsed = parseAddress(address);
  const { target, options } =
    parsed === undefined || parseIp(parsed.host) !== undefined
      ? { target: address, options: {} }
      : resolvedBy(parsed, async () => {
          const found = await reach.hosts.addressesOf(parsed.host);
          begunMs = performance.now();
          return found.map(({ address: host }) => ({ host, port: parsed.port }));
        });
  const client = new Client(target, chosen, { ...clientOptions(config), ...options });
  const channel = client.getChannel();
  const look = (): void => {
    const state = channel.getConnectivityState(false);
    if (state === connectivityState.IDLE || state === connectivityState.CONNECTING) {
      channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, look);
      return;
    }
    if (state === connectivityState.READY) reach.connected(address, performance.now() - begunMs);
  };
  look();
  let isMeasured = false;
  const answered = (): void => {
    if (!isMeasured) reach.answered(address, performance.now() - begunMs);
    isMeasured = true;
  };
  return Object.assign(client, { answered });
}

/** T31: nothing is sent to a callee before it has proved who it is, except in mixed mode. */
async function secure(
  plain: Socket,
  { address, key, proved }: Callee,
  security: NodeSecurity,
): Promise<experimental.SecureConnectResult> {
  const { remoteAddress: host = "", remotePort: port = 0 } = plain;
  const refuse = (refusal: TlsRefusal): never => {
    security.refusedPeers.note("callee", address, refusal);
    throw refusedCallee(refusal.message);
  };
  const secured = await security
    .connect(plain, CONNECT_MS_MAX)
    .catch((error: NodeJS.ErrnoException) => {
      if (!NOT_TLS.test(error.code ?? "")) throw error;
    });
  if (secured === undefined) {
    if (security.mode === "required")
      refuse({
        reason: "anonymous",
        message: "it does not speak TLS, so it runs without a secret",
      });
    const socket = connect({ host, port, noDelay: true });
    await once(socket, "connect");
    return { socket, secure: false };
  }
  const refusal = whyNotMember(secured.identity, key);
  if (refusal !== undefined) refuse(refusal);
  proved?.(secured.identity);
  return { socket: secured.socket, secure: true };
}

/**
 * gRPC's own TLS can neither fall back to a plain connection nor say what is wrong with a
 * certificate, so its connector is replaced. If a later gRPC ignored that, calls would fail, and
 * not go out unprotected.
 */
function credentialsOf(connect: experimental.SecureConnector["connect"]): ChannelCredentials {
  const connector: experimental.SecureConnector = {
    connect,
    waitForReady: () => Promise.resolve(),
    getCallCredentials: () => credentials.createEmpty(),
    destroy: () => {},
  };
  const unusable = credentials.createFromSecureContext({ context: undefined });
  return Object.assign(unusable, { _createSecureConnector: () => connector });
}
