/** Opens sockets to other nodes: plain ones, or TLS in which the callee proves to be a member. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { type Address, CaucusError, parseAddress, parseIp } from "@caucus/base";
import {
  type NodeSecurity,
  type TlsIdentity,
  type TlsRefusal,
  whyNotMember,
} from "@caucus/security";
import type { RpcConfig } from "../rpc-config.ts";
import { connectionBroke } from "./grpc-status.ts";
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
  /**
   * If this is given, a member with another key is connected too, after this call. The caller must then
   * believe nothing that it answers.
   */
  readonly foundOther?: (refusal: CaucusError) => void;
  /** Called with the callee's identity once TLS has proved it. */
  readonly proved?: (identity: TlsIdentity) => void;
}

export interface Dialling {
  /** Rejects with a CaucusError that names the address. */
  readonly socket: Promise<Socket>;
  /** When connecting began, after the lookup of the name. By `performance.now`. */
  readonly beganMs: number;
  /** Destroys the sockets that are still being connected. */
  abort(): void;
}

/** What OpenSSL reports when a handshake is answered in plain HTTP/1.1 or HTTP/2. */
const NOT_TLS = /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;

/** How long one address of a name is tried alone, in ms (RFC 8305). */
const HEAD_START_MS = 250;

type OpenSocket = (to: Address) => Promise<Socket>;

export function dial(callee: Callee, { reach, security }: DialContext): Dialling {
  const sockets = new Set<Socket>();
  let isOver = false;
  const abort = (): void => {
    isOver = true;
    // Node crashes if a socket is destroyed within a callback of the TLS on top of it.
    for (const socket of sockets) setImmediate(() => socket.destroy(new Error("not needed")));
    sockets.clear();
  };
  const open: OpenSocket = async ({ host, port }) => {
    if (isOver) throw new Error("not needed");
    const socket = connect({ host, port, noDelay: true }).on("error", () => {});
    sockets.add(socket);
    await once(socket, "connect");
    return socket;
  };
  const run = async (): Promise<Socket> => {
    const addresses = await addressesOf(callee.address, reach);
    dialling.beganMs = performance.now();
    try {
      const plain = await firstToConnect(addresses, open);
      const socket = security === undefined ? plain : await secure(plain, callee, security, open);
      // A TLS socket lives on the plain one. In mixed mode, another may have taken its place.
      sockets.delete("encrypted" in socket ? plain : socket);
      return socket;
    } catch (thrown) {
      throw thrown instanceof CaucusError ? thrown : connectionBroke(callee.address, thrown);
    } finally {
      abort();
    }
  };
  const dialling = { socket: run(), beganMs: performance.now(), abort };
  return dialling;
}

async function addressesOf(address: string, reach: Reach): Promise<readonly Address[]> {
  const parsed = parseAddress(address);
  if (parsed === undefined) {
    const shown = JSON.stringify(address);
    throw new CaucusError("unavailable", `${shown} can't be reached: it is not host:port`);
  }
  if (parseIp(parsed.host) !== undefined) return [parsed];
  const found = await reach.hosts
    .addressesOf(parsed.host)
    .catch(({ code }: NodeJS.ErrnoException) => {
      const message = `${address} can't be reached (${code ?? "no address"}): DNS gives no address`;
      throw new CaucusError("unavailable", message);
    });
  return found.map(({ address: host }) => ({ host, port: parsed.port }));
}

/**
 * Node's own choice among several addresses gives each up when it begins the next, so it would never
 * reach a far one. Rejects with the error of the last that fails.
 */
function firstToConnect(addresses: readonly Address[], open: OpenSocket): Promise<Socket> {
  return new Promise((resolve, reject) => {
    let begun = 0;
    let failed = 0;
    let timer: NodeJS.Timeout | undefined;
    const next = (): void => {
      clearTimeout(timer);
      const address = addresses[begun++];
      if (address === undefined) return;
      if (begun < addresses.length) timer = setTimeout(next, HEAD_START_MS);
      const connected = (socket: Socket): void => {
        begun = addresses.length;
        clearTimeout(timer);
        resolve(socket);
      };
      open(address).then(connected, (error) =>
        ++failed < addresses.length ? next() : reject(error),
      );
    };
    next();
  });
}

/** T31: nothing is sent to a callee before it has proved who it is, except in mixed mode. */
async function secure(
  plain: Socket,
  { address, foundOther, key, proved }: Callee,
  security: NodeSecurity,
  open: OpenSocket,
): Promise<Socket> {
  const { remoteAddress: host = "", remotePort: port = 0 } = plain;
  const refused = (refusal: TlsRefusal): CaucusError => {
    security.refusedPeers.note("callee", address, refusal);
    return new CaucusError("unavailable", `${address} is refused: ${refusal.message}`);
  };
  const secured = await security
    .connect(plain, CONNECT_MS_MAX)
    .catch((error: NodeJS.ErrnoException) => {
      if (!NOT_TLS.test(error.code ?? "")) throw error;
    });
  if (secured === undefined) {
    if (security.mode === "required")
      throw refused({
        reason: "anonymous",
        message: "it does not speak TLS, so it runs without a secret",
      });
    return open({ host, port });
  }
  const refusal = whyNotMember(secured.identity, key);
  if (refusal === undefined) proved?.(secured.identity);
  else if (refusal.reason === "key" && foundOther !== undefined) foundOther(refused(refusal));
  else throw refused(refusal);
  return secured.socket;
}
