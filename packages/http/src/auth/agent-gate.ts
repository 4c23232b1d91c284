/**
 * The gate of a node that has a secret but no Raft. It knows no tokens or roles, so it asks a member
 * about each request to its own routes. Only the registry remembers the answers.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import {
  type Caller,
  commandError,
  type Hold,
  INVALID_CREDENTIAL,
  NO_CREDENTIAL,
  REFUSED_WITHOUT_RAFT,
  type RequiredPermission,
  type Right,
  toHave,
  uncheckedCaller,
} from "@caucus/node";
import { identityOf, type NodeSecurity } from "@caucus/security";
import type { Server } from "@caucus/server";
import { registryOf } from "@caucus/server/internal/http";
import type { FastifyRequest } from "fastify";
import type { Forwarder } from "../forwarding/forwarder.ts";
import type { HttpServerOptions } from "../options.ts";
import { callOf } from "./calls.ts";
import type { Gate } from "./gate.ts";

/** H132: the pause before a member is asked again whether a stream may go on, in ms. */
const RECHECK_MS = 500;
/** Maximum number of requests that wait for a member's decision. Each takes a connection. */
const WAITING_MAX = 256;
/** What a header can carry (RFC 6750, section 2.1). A subprotocol can encode anything. */
const BEARER = /^[\w.~+/-]+=*$/;

const WITHOUT_KEYS: Caller = uncheckedCaller(REFUSED_WITHOUT_RAFT);

export interface AgentGateParts {
  readonly config: Pick<HttpServerOptions, "registry">;
  readonly forwarder: Pick<Forwarder, "objection">;
  readonly security: Pick<NodeSecurity, "mode">;
  readonly refusals: Server["refusals"];
}

export class AgentGate implements Gate {
  readonly #parts: AgentGateParts;
  #waiting = 0;

  constructor(parts: AgentGateParts) {
    this.#parts = parts;
  }

  admit(request: FastifyRequest): Caller | Promise<Caller> {
    // The member judges it. All that this node can do with it is say that there is no member.
    if (request.routeOptions.config.isPassedOn === true) return WITHOUT_KEYS;
    if (request.routeOptions.config.isOfRegistry === true) return this.#admitToRegistry(request);
    const call = callOf(request);
    const caller: Caller = {
      ...WITHOUT_KEYS,
      require: async (wanted) => {
        const error = await this.#objectionWithinLimit(request, wanted);
        if (error !== undefined) throw this.#noted(request, error);
      },
      hold: (wanted, end) => this.#hold(request, wanted, end),
    };
    call.caller = caller;
    return caller.require(call.required).then(() => caller);
  }

  async reveals(request: FastifyRequest, right: Right): Promise<boolean> {
    return (await this.#objectionWithinLimit(request, [toHave(right)])) === undefined;
  }

  async #admitToRegistry(request: FastifyRequest): Promise<Caller> {
    const { bearer } = callOf(request).arrival;
    const user = registryOf(this.#parts.config).userOf({ caller: WITHOUT_KEYS, bearer });
    await user.rights().catch((thrown: unknown) => {
      throw this.#noted(request, CaucusError.from(thrown));
    });
    return WITHOUT_KEYS;
  }

  async #objectionWithinLimit(
    request: FastifyRequest,
    demands: readonly RequiredPermission[],
  ): Promise<CaucusError | undefined> {
    if (this.#waiting >= WAITING_MAX) {
      return CaucusError.overloaded(`${WAITING_MAX} credentials wait to be checked by a member`, {
        outcome: "not_applied",
      });
    }
    this.#waiting++;
    return await this.#objection(request, demands).finally(() => this.#waiting--);
  }

  async #objection(
    request: FastifyRequest,
    [demand, ...more]: readonly RequiredPermission[],
  ): Promise<CaucusError | undefined> {
    const { bearer } = callOf(request).arrival;
    if (bearer === undefined) return this.#objectionToConnection(request);
    if (!BEARER.test(bearer)) return commandError(INVALID_CREDENTIAL);
    if (demand?.kind !== "right" || more.length > 0) {
      return new CaucusError("unsupported", "only a member of the cluster can allow this");
    }
    return await this.#parts.forwarder.objection(bearer, demand.right);
  }

  /** Root needs no member. The roles of any other certificate are known only to members. */
  #objectionToConnection({ raw }: FastifyRequest): CaucusError | undefined {
    const identity = identityOf(raw.socket);
    if (identity.kind === "root" && identity.expiresAtMs > Date.now()) return undefined;
    return this.#parts.security.mode === "mixed" ? undefined : commandError(NO_CREDENTIAL);
  }

  #hold(
    request: FastifyRequest,
    demands: readonly RequiredPermission[],
    end: (error: CaucusError) => void,
  ): Hold {
    let isHeld = true;
    const recheck = async (): Promise<void> => {
      while (isHeld) {
        await sleep(RECHECK_MS, undefined, { ref: false });
        const error = isHeld ? await this.#objection(request, demands) : undefined;
        if (error === undefined || !isHeld) continue;
        isHeld = false;
        end(this.#noted(request, endOfStream(error)));
      }
    };
    void recheck();
    return {
      stands: () => isHeld,
      release() {
        isHeld = false;
      },
    };
  }

  #noted(request: FastifyRequest, error: CaucusError): CaucusError {
    const isUndecided = error.code === "unavailable" || error.code === "overloaded";
    return isUndecided ? error : this.#parts.refusals.note(callOf(request), error);
  }
}

/** Gives the error the reason with which a member ends its streams. */
function endOfStream(error: CaucusError): CaucusError {
  const { code, message, reason } = error;
  const isRefusal = code === "unauthenticated" || code === "permission_denied";
  if (!isRefusal || reason === "credential_expired") return error;
  return new CaucusError(code, message, { reason: "permission_revoked" });
}
