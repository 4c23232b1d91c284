import type { Caller, Right } from "@caucus/node";
import type { AclRights } from "@caucus/registry";
import type { Server } from "@caucus/server";
import type { FastifyRequest } from "fastify";
import type { HealthPort } from "../connections/health-port.ts";
import { callOf } from "./calls.ts";

/** Finds out who sends a request, before its body is read. */
export interface Gate {
  /**
   * Returns a promise only if it has to wait for something.
   * @throws CaucusError unless the caller has the access that the route declares
   */
  admit(request: FastifyRequest): Caller | undefined | Promise<Caller>;
  /** For a public route that tells more to those who have this right. */
  reveals(request: FastifyRequest, right: Right): Promise<boolean>;
  /** The present rules of an admitted client, if it has a token of Consul. */
  aclOf(request: FastifyRequest): Promise<AclRights | undefined>;
}

/** The gate of a member, and of any node without a secret. */
export function serverGate(server: Server): Gate {
  return {
    admit: (request) => server.authenticate(callOf(request)),
    reveals: (request, right) => server.hasRight(callOf(request), right),
    aclOf: ({ caller }) => caller.require([]).then(() => caller.permissions?.acl),
  };
}

/** The port for health checks has no TLS, so it asks for no credential. It serves nothing else. */
export function exceptHealthPort(gate: Gate, health: Pick<HealthPort, "has">): Gate {
  return {
    admit: (request) => (health.has(request) ? undefined : gate.admit(request)),
    reveals: async (request, right) => health.has(request) || gate.reveals(request, right),
    aclOf: gate.aclOf,
  };
}
