import { assert } from "@caucus/base";
import { type Caller, type Demand, type Right, toHave } from "@caucus/node";
import type {
  FastifyInstance,
  FastifyRequest,
  onRequestHookHandler,
  preHandlerHookHandler,
} from "fastify";
import { hasBody } from "../hooks/bodies/body-limits.ts";

/**
 * Who may use a route: anybody, whoever has this right, or whoever has a valid `credential`. Keys and
 * leases are judged apart from that, one by one, by `request.caller`.
 */
export type RouteAccess = "public" | "credential" | Right;

declare module "fastify" {
  interface RouteShorthandOptions {
    /** The server does not start if a route lacks this. */
    access?: RouteAccess;
  }
  interface FastifyContextConfig {
    /** A copy of the route's own, for hooks. */
    access?: RouteAccess;
  }
  interface FastifyRequest {
    /** The only way to keys and leases. Public routes have none. */
    caller: Caller;
  }
}

/** Finds out who sends a request, before its body is read. */
export interface Gate {
  /**
   * Sets `request.caller`. Returns a promise only if it has to wait for something.
   * @throws CaucusError unless the caller has what is demanded
   */
  admit(request: FastifyRequest, demands: readonly Demand[]): Promise<void> | undefined;
  /** For a public route that tells more to those who have this right. */
  reveals(request: FastifyRequest, right: Right): Promise<boolean>;
}

/** The gate of a node without a secret. */
export function openGate(caller: Caller): Gate {
  return {
    admit(request) {
      request.caller = caller;
    },
    reveals: async () => true,
  };
}

/**
 * H100: puts the gate in front of all routes that are registered later. `publicPrefix` is for those
 * of a library, which can't declare anything.
 */
export function guardRoutes(app: FastifyInstance, gate: Gate, publicPrefix: string): void {
  app.decorateRequest("caller");
  app.addHook("onRoute", (route) => {
    const access = `${route.url}/`.startsWith(`${publicPrefix}/`) ? "public" : route.access;
    assert(access !== undefined, `${route.method} ${route.url} must declare its access`);
    route.config = { ...route.config, access };
    if (access === "public") return;
    const demands = access === "credential" ? [] : [toHave(access)];
    const admit: onRequestHookHandler = (request, _reply, done) => {
      const admitted = gate.admit(request, demands);
      if (admitted === undefined) done();
      // H94: the client may have gone meanwhile.
      else admitted.then(() => request.raw.socket.destroyed || done(), done);
    };
    route.onRequest = [route.onRequest ?? [], admit].flat();
    if (demands.length === 0) return;
    // A client can hold back its body until its right has ended.
    const admitAgain: preHandlerHookHandler = (request, _reply, done) => {
      if (hasBody(request) && request.caller !== undefined)
        request.caller.require(demands).then(() => done(), done);
      else done();
    };
    route.preHandler = [route.preHandler ?? [], admitAgain].flat();
  });
}
