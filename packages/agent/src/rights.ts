/** The agent's source of rights. An agent knows no tokens or roles, so it asks a member. */
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, type Logger } from "@caucus/base";
import { commandError, type Hold, NO_CREDENTIAL, type RequiredPermission } from "@caucus/node";
import { aclIn, type GrantsAnswer } from "@caucus/registry";
import { identityOf, type NodeSecurity } from "@caucus/security";
import type { MemberCalls } from "./members/member-calls.ts";

/** H132: the pause before a member is asked again whether a stream may go on. */
const RECHECK_MS = 500;
/** H134: the pause before a member is asked again whether it serves anonymous requests. */
const MODE_PAUSE_MS = 1_000;
/** Refusals of the default token must stay well below the limit on bad credentials of one address. */
const DEFAULT_TOKEN_EVERY_MS = 30_000;
/** Maximum number of credentials that wait for a member's decision. Each takes a connection. */
const WAITING_MAX = 256;
const NOT_APPLIED = { outcome: "not_applied" } as const;

/** What a client has shown: its token or JWT, and the certificate of its connection. */
interface Shown {
  readonly bearer: string | undefined;
  readonly socket: Parameters<typeof identityOf>[0];
}
type Permissions = readonly RequiredPermission[];

export class Rights {
  readonly #calls: MemberCalls;
  readonly #security: NodeSecurity | undefined;
  #waiting = 0;

  constructor(calls: MemberCalls, security: NodeSecurity | undefined) {
    this.#calls = calls;
    this.#security = security;
  }

  /** H131: rejects with a member's refusal, or with `unavailable` if no member has decided. */
  require(client: Shown, required: Permissions): Promise<void> {
    return this.#withinLimit(() => this.#require(client, required));
  }

  /** V14: the grants of a credential, or of a role. The registry remembers them for outages. */
  grants(bearer: string | undefined, role?: string, isOfConsul?: boolean): Promise<GrantsAnswer> {
    const query = role === undefined ? "" : `?role=${encodeURIComponent(role)}`;
    const path = `/api/registry/grants${query}`;
    const { cluster } = this.#calls;
    return this.#withinLimit(async () => {
      const answer = await this.#calls.ask({ kind: "read", path, bearer, isOfConsul });
      const { discover, expires_in_ms, register, rights_version, user } = answer;
      return {
        grants: { register, discover, acl: aclIn(answer["acl"]) } as GrantsAnswer["grants"],
        user: String(user),
        expiresInMs: typeof expires_in_ms === "number" ? expires_in_ms : undefined,
        rightsVersion: Number(rights_version),
        cluster,
      };
    });
  }

  /** H132: calls `end` as soon as no member confirms the right of a stream's client. */
  hold(client: Shown, required: Permissions, end: (error: CaucusError) => void): Hold {
    let isHeld = true;
    const release = (): void => {
      isHeld = false;
    };
    const recheck = async (): Promise<void> => {
      while (await sleep(RECHECK_MS, undefined, { ref: false }).then(() => isHeld)) {
        await this.#require(client, required);
      }
    };
    recheck().catch((thrown: unknown) => {
      if (!isHeld) return;
      release();
      end(endOfStream(CaucusError.from(thrown)));
    });
    return { stands: () => isHeld, release };
  }

  /**
   * H134: takes the agent out of mixed mode once a member refuses anonymous requests. Otherwise one
   * forgotten agent would take plain gossip from anybody, and pass it on under its seal.
   */
  async followSecurityMode(stopping: AbortSignal): Promise<void> {
    while (this.#security?.mode === "mixed" && !stopping.aborted) {
      const refusal = await this.#can(undefined, "cluster:view").catch(CaucusError.from);
      if (refusal?.code === "unauthenticated") this.#security.require();
      else await sleep(MODE_PAUSE_MS, undefined, { ref: false });
    }
  }

  /** N107: the clients that get the default token don't know of it, so the agent says when it is refused. */
  async followDefaultToken(
    token: () => string,
    logger: Logger,
    stopping: AbortSignal,
  ): Promise<void> {
    let wasRefused = false;
    while (!stopping.aborted) {
      const error = await this.grants(token()).then(() => undefined, CaucusError.from);
      const isRefused = error?.code === "unauthenticated" || error?.reason === "invalid_token";
      if (isRefused && !wasRefused)
        logger.warn(
          `the members refuse the token in --consul-default-token-file: ${error.message}`,
        );
      if (isRefused || error === undefined) wasRefused = isRefused;
      const pauseMs = error?.code === "unavailable" ? MODE_PAUSE_MS : DEFAULT_TOKEN_EVERY_MS;
      await sleep(pauseMs, undefined, { ref: false });
    }
  }

  async #withinLimit<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
    if (this.#waiting >= WAITING_MAX) {
      const limit = `${WAITING_MAX} credentials wait to be checked by a member`;
      throw CaucusError.overloaded(limit, NOT_APPLIED);
    }
    this.#waiting++;
    return await ask().finally(() => this.#waiting--);
  }

  async #require({ bearer, socket }: Shown, [first, ...more]: Permissions): Promise<void> {
    if (bearer === undefined) {
      // Root needs no member. The roles of any other certificate are known only to members.
      const identity = identityOf(socket);
      const isRoot = identity.kind === "root" && identity.expiresAtMs > Date.now();
      if (!isRoot && this.#security?.mode !== "mixed") throw commandError(NO_CREDENTIAL);
    } else if (first?.kind === "right" && more.length === 0) await this.#can(bearer, first.right);
    else throw new CaucusError("unsupported", "only a member of the cluster can allow this");
  }

  async #can(bearer: string | undefined, right: string): Promise<undefined> {
    const question = { kind: "can", path: "/api/auth/can", bearer, body: { right } } as const;
    const { allowed, reason } = await this.#calls.ask(question);
    if (allowed !== true) throw new CaucusError("permission_denied", String(reason), NOT_APPLIED);
  }
}

/** Gives the error the reason with which a member ends its streams. */
function endOfStream(error: CaucusError): CaucusError {
  const { code, message, reason } = error;
  const isRefusal = code === "unauthenticated" || code === "permission_denied";
  if (!isRefusal || reason === "credential_expired") return error;
  return new CaucusError(code, message, { reason: "permission_revoked" });
}
