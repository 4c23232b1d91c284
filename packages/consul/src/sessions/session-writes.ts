/** Creates, renews and destroys sessions. An agent passes these requests on. */
import { CaucusError } from "@caucus/base";
import { isSessionId, leaseOfSession, subjectsOfLease, TO_HAVE_LEASES } from "@caucus/kv";
import { may } from "@caucus/node";
import { ELECTION_WAIT_MS, hasRaft } from "@caucus/server";
import { invalid, PLAIN, quote, registryOf } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import { aclOf } from "../calls/acl-checks.ts";
import { writeOptionsOf } from "../calls/reading.ts";
import { KnownRefusal } from "../calls/refusals.ts";
import {
  type ConsulCall,
  type ConsulContext,
  type ConsulRoutes,
  NODE_HEADER,
} from "../calls/routes.ts";
import { whileLed } from "../calls/waiting.ts";
import { leaseTtlMsOf, sessionBody, sessionIn } from "./session-bodies.ts";

const BODY_BYTES_MAX: number = 128 * 1_024;
export const NO_SESSION = "00000000-0000-0000-0000-000000000000";

export function registerSessionWrites(routes: ConsulRoutes, context: ConsulContext): void {
  const { bodyLimitBytes, registry, service } = context.config;
  const bodyLimit = Math.min(BODY_BYTES_MAX, bodyLimitBytes);
  const onRequest = async ({ headers }: FastifyRequest): Promise<void> => {
    if (!hasRaft(service)) headers[NODE_HEADER] = registry?.registry.nodeName ?? "";
  };
  routes.add("PUT session/create", { ...PLAIN, bodyLimit, onRequest }, (call) =>
    create(call, context),
  );
  routes.add("PUT session/renew/*", { ...PLAIN, kind: "renewal", effect: "idempotent" }, (call) =>
    whileLed(call, {}, () => renew(call, context)),
  );
  routes.add("PUT session/destroy/*", { ...PLAIN, effect: "idempotent" }, async (call) => {
    const command = { kind: "destroy-consul-session", id: idIn(call) } as const;
    await requireSessions(call);
    await call.request.caller.keyValues.write(command, writeOptionsOf(call, context));
    return true;
  });
}

/**
 * A token of Consul that may write no session is refused before the id is looked up. So a stranger
 * neither learns whether the session exists, nor adds an entry to the log.
 */
async function requireSessions(call: ConsulCall): Promise<void> {
  const { caller } = call.request;
  if (aclOf(call) !== undefined && !may(caller, TO_HAVE_LEASES))
    await caller.require([TO_HAVE_LEASES]);
}

export function idIn({ rest }: ConsulCall): string {
  const id = rest.toLowerCase();
  if (isSessionId(id)) return id;
  // Consul looks up whatever has the length and the characters of a UUID.
  if (/^[\da-f-]{36}$/.test(id)) return NO_SESSION;
  throw invalid(`the path must end with the id of a session, which is a UUID, not ${quote(rest)}`);
}

async function create(call: ConsulCall, context: ConsulContext): Promise<object> {
  const { body, caller, headers } = call.request;
  const session = sessionIn(body, () => {
    const name = String(headers[NODE_HEADER] ?? registryOf(context.config).registry.nodeName);
    if (name !== "") return name;
    throw invalid(
      "Node is missing, and this agent is no node of the registry: it needs --agent-token-file for that",
    );
  });
  const command = { kind: "create-consul-session", session, ttlMs: leaseTtlMsOf(session) } as const;
  await caller.keyValues.write(command, writeOptionsOf(call, context)).catch((thrown: unknown) => {
    // The node or a check is missing or critical. That may pass, so clients should try again.
    const { message } = CaucusError.from(thrown);
    throw /^(Missing|Check) /.test(message) ? new KnownRefusal(500, message) : thrown;
  });
  return { ID: session.id };
}

/** The lease has only half of the id, so a read must find the session too. Both share one round trip. */
async function renew(call: ConsulCall, { config }: ConsulContext): Promise<object> {
  const { keyValues, leases } = call.request.caller;
  const id = idIn(call);
  const [lease, options] = [leaseOfSession(id), { timeoutMs: ELECTION_WAIT_MS }];
  const gone = (): Error => new CaucusError("not_found", `Session id '${call.rest}' not found`);
  await requireSessions(call);
  if (lease === 0n) throw gone();
  const renewal = leases.renewLease(lease, options).catch((thrown: unknown) => {
    throw CaucusError.from(thrown).reason === "unknown_lease" ? gone() : thrown;
  });
  const read = keyValues.consul.session(id, 0, {
    timeoutMs: ELECTION_WAIT_MS,
    dependsOn: (state) => subjectsOfLease(state, lease),
  });
  // The renewal's refusal comes first, as it names the permission that is missing.
  await Promise.allSettled([renewal, read]);
  await renewal;
  const { sessions } = await read;
  if (sessions.length === 0) throw gone();
  return sessions.map((each) => sessionBody(each, config));
}
