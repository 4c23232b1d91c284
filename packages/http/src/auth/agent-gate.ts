import type { Agent } from "@caucus/agent";
import { CaucusError } from "@caucus/base";
import { type Caller, REFUSED_WITHOUT_RAFT, toHave, uncheckedCaller } from "@caucus/node";
import { parseToken } from "@caucus/security";
import type { Server } from "@caucus/server";
import { userOf } from "@caucus/server/http";
import { callOf } from "./calls.ts";
import type { Gate } from "./gate.ts";

const WITHOUT_KEYS: Caller = uncheckedCaller(REFUSED_WITHOUT_RAFT);

/** The gate of a node that has a secret but no Raft. */
export function agentGate({ rights }: Agent, { config, refusals }: Server): Gate {
  return {
    admit(request) {
      const { servedBy } = request.context.route;
      // The member judges a forwarded request. It gets here only to be told that there is no member.
      if (servedBy === "member") return WITHOUT_KEYS;
      const call = callOf(request);
      const { arrival } = call;
      const noted = (error: CaucusError): CaucusError => {
        const isUndecided = error.code === "unavailable" || error.code === "overloaded";
        return isUndecided ? error : refusals.note(call, error);
      };
      const refuse = (thrown: unknown): Promise<never> =>
        Promise.reject(noted(CaucusError.from(thrown)));
      if (servedBy === "registry")
        return userOf(request, config)
          .rights()
          .then(() => WITHOUT_KEYS, refuse);
      const caller: Caller = {
        ...WITHOUT_KEYS,
        require: (required) => rights.require(arrival, required).catch(refuse),
        hold: (required, end) => rights.hold(arrival, required, (error) => end(noted(error))),
      };
      call.caller = caller;
      const byRight = (): Promise<Caller> => caller.require(call.required).then(() => caller);
      if (!arrival.isOpenToAcl || config.registry === undefined) return byRight();
      return Promise.resolve(userOf(request, config).acl?.()).then(
        (acl) => (acl ? caller : byRight()),
        byRight,
      );
    },
    async aclOf(request) {
      const { bearer } = callOf(request).arrival;
      if (bearer === undefined || parseToken(bearer) !== undefined) return undefined;
      return (await rights.grants(bearer)).grants.acl;
    },
    reveals: (request, right) =>
      rights.require(callOf(request).arrival, [toHave(right)]).then(
        () => true,
        () => false,
      ),
  };
}
