/** Records refusals, administration and, if wanted, the use of keys. Without a log, there are no hooks. */
import { CaucusError } from "@caucus/base";
import { CheckedCaller, GRAVE_RIGHTS, type KeyUse } from "@caucus/node";
import type { AuditEvent, AuditLevel, AuditLog } from "@caucus/security";
import type { FastifyInstance, FastifyRequest, RouteOptions } from "fastify";
import type { AccessRefusals } from "../hooks/access-refusals.ts";
import { type Arrival, arrivalOf, eventOf, keyText, peerOf, resourcesOf } from "./audit-fields.ts";

/** Anybody can cause a refusal, so its line is kept short. */
const REFUSED_RESOURCES_MAX = 4;

export interface Audit {
  readonly log: AuditLog;
  /** Whether administration is refused unless its line is on the disk first. */
  readonly isRequired: boolean;
}

/** Call this before the routes are registered. */
export function auditRequests(app: FastifyInstance, audit: Audit, refusals: AccessRefusals): void {
  const auditor = new Auditor(audit);
  refusals.listen((request, error, failure) => auditor.refused(request, error, failure));
  app.addHook("onRoute", (route) => auditor.follow(route));
}

/** Records a step. With `attempted`, it rejects if the request must not go on. */
export type RecordStep = (outcome: AuditEvent["outcome"]) => Promise<void>;

/** For a public route, which judges its caller itself. */
export function stepRecorder(
  audit: Audit | undefined,
  request: FastifyRequest,
  details: object,
): RecordStep {
  const arrival = arrivalOf(request);
  return async (outcome) => {
    const event = { ...eventOf(request, arrival, outcome), ...details };
    if (audit !== undefined && outcome === "attempted") await recordFirst(audit, event);
    else audit?.log.record("admin", event);
  };
}

/** H141. */
async function recordFirst({ isRequired, log }: Audit, event: AuditEvent): Promise<void> {
  const isRecorded = log.record("admin", event);
  if (!isRequired || (isRecorded && (await log.flush()))) return;
  const message =
    "this node can't write its audit log, and --audit-required forbids administration without it; use another node, or see this one's log";
  throw new CaucusError("unavailable", message, { outcome: "not_applied" });
}

interface Followed extends Arrival {
  isRefused?: boolean;
  /** What the answer or the error adds to the line. */
  details?: object;
}

class Auditor {
  readonly #log: AuditLog;
  readonly #audit: Audit;
  readonly #requests = new WeakMap<FastifyRequest, Followed>();

  constructor(audit: Audit) {
    this.#log = audit.log;
    this.#audit = audit;
  }

  refused(
    request: FastifyRequest,
    { code, reason }: CaucusError,
    failure: string | undefined,
  ): void {
    const { caller } = request;
    this.#of(request).isRefused = true;
    const checked = caller instanceof CheckedCaller ? caller : undefined;
    // The id of a token that is revoked, or that somebody tries to guess.
    const shown = checked?.permissions === undefined ? checked?.principal : undefined;
    this.#record("admin", request, "denied", {
      code,
      reason: failure ?? reason,
      claimed_token_id: shown?.kind === "token" ? shown.id : undefined,
      ...resourcesOf(checked?.demands ?? [], REFUSED_RESOURCES_MAX),
    });
  }

  follow(route: RouteOptions): void {
    const { access = "public" } = route;
    if (access === "public") return;
    const arrived: typeof route.onRequest = (request, _reply, done) => {
      // The lines about keys have no duration, and most such requests get no line at all.
      if (access === "credential") peerOf(request.raw.socket);
      else this.#of(request);
      done();
    };
    route.onRequest = [arrived, route.onRequest ?? []].flat();
    if (access === "credential") this.#followKeys(route);
    else if (!GRAVE_RIGHTS.has(access))
      this.#followAnswer(route, access.endsWith(":write") ? "writes" : "reads");
    else {
      route.preHandler = [
        (request: FastifyRequest) => this.#attempt(request),
        route.preHandler ?? [],
      ].flat();
      this.#followAnswer(route, "admin");
    }
  }

  /** The input has passed its schema, and none of these routes takes values of keys. */
  #attempt(request: FastifyRequest): Promise<void> {
    const input = Object.assign({}, request.params, { body: request.body });
    return recordFirst(this.#audit, { ...eventOf(request, this.#of(request), "attempted"), input });
  }

  /** `onSend` runs even if the client has gone, which `onResponse` does not. */
  #followAnswer(route: RouteOptions, level: AuditLevel): void {
    if (!this.#log.wants(level)) return;
    const answered: typeof route.preSerialization = (request, _reply, answer, done) => {
      const { id, revision } = Object(answer) as Record<string, unknown>;
      this.#of(request).details ??= { id, revision };
      done(null, answer);
    };
    const failed: typeof route.onError = (request, _reply, thrown, done) => {
      if (thrown instanceof CaucusError) this.#of(request).details = failureOf(thrown);
      done();
    };
    const sent: typeof route.onSend = (request, { statusCode: status }, payload, done) => {
      const { atMs, details, isRefused } = this.#of(request);
      const { key } = Object(request.query) as Record<string, unknown>;
      // Without a caller, the request has not got as far as the gate.
      if (request.caller !== undefined && !isRefused) {
        this.#record(
          level,
          request,
          status < 400 && !(details && "code" in details) ? "allowed" : "failed",
          {
            status,
            gossip_key: typeof key === "string" ? keyText(key) : undefined,
            ...details,
            duration_ms: Math.round(performance.now() - atMs),
          },
        );
      }
      done(null, payload);
    };
    route.preSerialization = [route.preSerialization ?? [], answered].flat();
    route.onError = [route.onError ?? [], failed].flat();
    route.onSend = [sent, route.onSend ?? []].flat();
  }

  /** Listens at the caller, so that dialects and the messages of WebSockets count too. */
  #followKeys(route: RouteOptions): void {
    if (!this.#log.wants("writes")) return;
    const listen: typeof route.preHandler = (request, _reply, done) => {
      if (request.caller instanceof CheckedCaller)
        request.caller.used = (use) => this.#used(request, use);
      done();
    };
    route.preHandler = [listen, route.preHandler ?? []].flat();
  }

  #used(request: FastifyRequest, { demands, error, isWrite, revision }: KeyUse): void {
    const level = isWrite ? "writes" : "reads";
    if (demands.length === 0 || !this.#log.wants(level)) return;
    const details = { ...resourcesOf(demands), revision, ...(error && failureOf(error)) };
    this.#record(level, request, error === undefined ? "allowed" : "failed", details);
  }

  #record(
    level: AuditLevel,
    request: FastifyRequest,
    outcome: AuditEvent["outcome"],
    details: object,
  ): void {
    this.#log.record(level, { ...eventOf(request, this.#of(request), outcome), ...details });
  }

  #of(request: FastifyRequest): Followed {
    const followed = this.#requests.get(request) ?? arrivalOf(request);
    this.#requests.set(request, followed);
    return followed;
  }
}

/** Not the message, which may quote the request. */
function failureOf({ code, outcome, reason }: CaucusError): object {
  return { code, reason, effect: outcome };
}
