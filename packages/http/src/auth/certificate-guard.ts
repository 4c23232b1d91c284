/** `--client-cert-auth` on the HTTP port. It comes before all routes, relays, WebSockets and forwarding. */
import type { Socket } from "node:net";
import { isForwarded } from "@caucus/agent";
import { CaucusError } from "@caucus/base";
import { AGENT_PROOF_HEADER, identityOf, isAgentProof, type NodeSecurity } from "@caucus/security";
import { hasRaft, type Server } from "@caucus/server";
import { problemOf, sendProblem } from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { HealthPort } from "../connections/health-port.ts";
import { callOf } from "./calls.ts";

const NEEDS_CERTIFICATE = "this node requires a client certificate";
const OF_AGENT = `${NEEDS_CERTIFICATE}; an agent that serves HTTPS needs --client-cert-auth itself, and none may have --plain-http-networks`;

const agentSockets = new WeakMap<Socket, string>();

/** Returns the reply if it has refused the request. */
export function refuseUncertified(
  { health, server }: { readonly health: Pick<HealthPort, "has">; readonly server: Server },
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply | undefined {
  const { security, service } = server.config;
  if (security?.requiresCertificate !== true || health.has(request)) return undefined;
  const { socket } = request.raw;
  const identity = identityOf(socket);
  if (identity.kind !== "none" || (hasRaft(service) && admitAgent(security, request)))
    return undefined;
  const { access, kind } = request.context.route;
  // These serve no data, and their callers have no certificate.
  if (access === "public" && (kind === "probe" || kind === "enrollment")) {
    // With a token, `/readyz` would tell more.
    delete request.headers.authorization;
    return undefined;
  }
  const message =
    identity.refusal?.message ?? (isForwarded(request.headers) ? OF_AGENT : NEEDS_CERTIFICATE);
  server.refusals.note(callOf(request), new CaucusError("unauthenticated", message), "certificate");
  // Node.js leaves a connection open after a WebSocket handshake, even a refused one.
  if (request.ws) reply.raw.once("finish", () => socket.destroySoon());
  return sendProblem(reply.header("connection", "close"), problemOf("unauthenticated", message));
}

/** The connection of an agent is closed when the secret of its last proof is removed. */
function admitAgent(security: NodeSecurity, { headers, raw: { socket } }: FastifyRequest): boolean {
  const proof = headers[AGENT_PROOF_HEADER];
  if (typeof proof !== "string" || !isAgentProof(security.ring, proof)) return false;
  if (!agentSockets.has(socket) && !socket.destroyed) {
    const forget = security.onChange(() => {
      if (!isAgentProof(security.ring, agentSockets.get(socket) ?? "")) socket.destroy();
    });
    socket.once("close", forget);
  }
  agentSockets.set(socket, proof);
  return true;
}
