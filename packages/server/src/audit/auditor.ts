import { CaucusError } from "@caucus/base";
import { type CheckedCaller, GRAVE_RIGHTS, type KeyUse } from "@caucus/node";
import type { AuditEvent, AuditLevel, AuditLog } from "@caucus/security";
import type { Access, Call } from "../limits/call.ts";
import { eventOf, keyText, resourcesOf, withoutPasswords } from "./audit-fields.ts";

/** Anybody can cause a refusal, so its line is kept short. */
const REFUSED_RESOURCES_MAX = 4;

export interface Audit {
  readonly log: AuditLog;
  /** Whether administration is refused unless its line is on the disk first. */
  readonly isRequired: boolean;
}

/** How a call that needs a right has ended. */
export interface CallEnd {
  /** In the terms of its protocol. */
  readonly status: number;
  readonly isSuccess: boolean;
  readonly gossipKey?: string | undefined;
  /** A CaucusError, or an answer whose `id` and `revision` are recorded. */
  readonly result: unknown;
}

/** Records refusals, administration and, if wanted, the use of keys. */
export class Auditor {
  readonly #log: AuditLog;
  readonly #isRequired: boolean;

  constructor({ isRequired, log }: Audit) {
    this.#log = log;
    this.#isRequired = isRequired;
  }

  /** The level of the lines about calls with this access; undefined if they get none. */
  levelOf(access: Access): AuditLevel | undefined {
    if (access === "credential") return undefined;
    const lower = access.endsWith(":write") ? "writes" : "reads";
    const level = GRAVE_RIGHTS.has(access) ? "admin" : lower;
    return this.#log.wants(level) ? level : undefined;
  }

  /**
   * H141: call this before a call of level `admin` is executed. `details` must hold no value of a key.
   * @throws CaucusError if the call must not go on
   */
  async attempt(call: Call, details: object): Promise<void> {
    const isRecorded = this.record("admin", call, "attempted", withoutPasswords(details));
    if (!this.#isRequired || (isRecorded && (await this.#log.flush()))) return;
    const message =
      "this node can't write its audit log, and --audit-required forbids administration without it; use another node, or see this one's log";
    throw new CaucusError("unavailable", message, { outcome: "not_applied" });
  }

  ended(call: Call, { gossipKey, isSuccess, result, status }: CallEnd): void {
    const level = this.levelOf(call.arrival.access);
    if (level === undefined || call.caller === undefined || call.isRefused) return;
    const { id, revision } = Object(result) as Record<string, unknown>;
    const isError = result instanceof CaucusError;
    this.record(level, call, isSuccess && !isError ? "allowed" : "failed", {
      status,
      gossip_key: gossipKey === undefined ? undefined : keyText(gossipKey),
      ...(isError ? failureOf(result) : { id, revision }),
      duration_ms: Math.round(performance.now() - call.startedMs),
    });
  }

  refused(call: Call, { code, reason }: CaucusError, failure: string | undefined): void {
    const { caller } = call;
    // The id of a token that is revoked, or that somebody tries to guess.
    const shown = caller?.permissions === undefined ? caller?.principal : undefined;
    this.record("admin", call, "denied", {
      code,
      reason: failure ?? reason,
      claimed_token_id: shown?.kind === "token" ? shown.id : undefined,
      ...resourcesOf(caller?.demands ?? [], REFUSED_RESOURCES_MAX),
    });
  }

  /** Listens at the caller, so that every protocol and each message of a stream counts. */
  followKeys(call: Call, caller: CheckedCaller): void {
    if (call.arrival.access === "credential" && this.#log.wants("writes"))
      caller.used = (use) => this.#used(call, use);
  }

  /** Returns false if the line is lost. */
  record(level: AuditLevel, call: Call, outcome: AuditEvent["outcome"], details: object): boolean {
    return this.#log.record(level, { ...eventOf(call, outcome), ...details });
  }

  #used(call: Call, { demands, error, isWrite, revision }: KeyUse): void {
    const level = isWrite ? "writes" : "reads";
    if (demands.length === 0 || !this.#log.wants(level)) return;
    const details = { ...resourcesOf(demands), revision, ...(error && failureOf(error)) };
    this.record(level, call, error === undefined ? "allowed" : "failed", details);
  }
}

/** Not the message, which may quote the request. */
function failureOf({ code, outcome, reason }: CaucusError): object {
  return { code, reason, effect: outcome };
}
