/** What an audit line says about a request. H140: never a value, a header or the URL. */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { withoutSecrets } from "@caucus/base";
import { CheckedCaller, type Demand, simplify } from "@caucus/node";
import type { AuditEvent } from "@caucus/security";
import type { FastifyRequest } from "fastify";
import { traceFields } from "../errors/trace-context.ts";
import { clientAddress } from "../hooks/client-network.ts";

const RESOURCES_MAX = 128;
const KEY_CHARACTERS_MAX = 256;

interface Peer {
  readonly source: string | undefined;
  readonly tls: string | undefined;
}

const peers = new WeakMap<Socket, Peer>();

/** Call this when a request arrives, too: a closed socket no longer knows its peer. */
export function peerOf(socket: Socket): Peer {
  const known = peers.get(socket);
  if (known !== undefined) return known;
  const tls = (socket instanceof TLSSocket && socket.getProtocol()) || undefined;
  const peer = { source: clientAddress(socket.remoteAddress), tls };
  peers.set(socket, peer);
  return peer;
}

export interface Arrival extends Peer {
  readonly atMs: number;
}

export function arrivalOf({ raw: { socket } }: FastifyRequest): Arrival {
  const { source, tls } = peerOf(socket);
  return { source, tls, atMs: performance.now() };
}

export function eventOf(
  request: FastifyRequest,
  { source, tls }: Arrival,
  outcome: AuditEvent["outcome"],
): AuditEvent {
  const { caller, id, method, routeOptions } = request;
  const known = caller instanceof CheckedCaller ? caller.permissions : undefined;
  return {
    action: `${method} ${routeOptions.url}`,
    outcome,
    principal: known && { user: known.user, token_id: known.token?.name },
    source,
    tls,
    request_id: id,
    ...traceFields(request),
  };
}

export function resourcesOf(demands: readonly Demand[], max: number = RESOURCES_MAX): object {
  if (demands.length === 0) return {};
  const omitted = demands.length > max ? demands.length - max : undefined;
  return { resources: demands.slice(0, max).map(resourceOf), resources_omitted: omitted };
}

function resourceOf(demand: Demand): object {
  switch (demand.kind) {
    case "keys": {
      // `keys` may be a whole command, with its value.
      const [{ verb }, keys] = [demand, simplify(demand.keys)];
      if ("key" in keys) return { verb, key: keyText(keys.key) };
      if ("prefix" in keys) return { verb, prefix: keyText(keys.prefix) };
      return { verb, from: keyText(keys.from), to: keys.to && keyText(keys.to) };
    }
    case "right":
      return { right: demand.right };
    case "lease":
      return { lease: String(demand.lease) };
    case "session":
      return { session: demand.session };
    case "another":
      return { new: demand.of };
    default:
      return { needs: demand.kind };
  }
}

export function keyText(key: Uint8Array | string): string {
  const text = withoutSecrets(Buffer.from(key).toString());
  return text.length > KEY_CHARACTERS_MAX ? `${text.slice(0, KEY_CHARACTERS_MAX)}…` : text;
}
