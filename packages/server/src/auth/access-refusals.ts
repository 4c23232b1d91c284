import { type CaucusError, printable, putNewest } from "@caucus/base";
import { identityOf, JWT_REFUSALS } from "@caucus/security";
import type { Auditor } from "../audit/auditor.ts";
import type { Access, Call } from "../limits/call.ts";
import { drainOf } from "../limits/certificate-drain.ts";

const FAILURES: readonly string[] = [
  ...["no_credential", "malformed", "in_url", "invalid_token", "credential_expired"],
  ...["permission_revoked", "certificate", "password", "throttled", ...JWT_REFUSALS],
];
const WHY: Readonly<Record<string, string>> = {
  no_credential: "it has shown no credential",
  malformed: "its credential is no token or JWT",
  in_url: "its token is in the URL",
  invalid_token: "its credential is unknown or revoked, or its user is disabled",
  credential_expired: "its credential has expired",
  password: "its name or password is wrong",
  throttled: "too many credentials from its address were wrong",
  permission_revoked: "it has lost a right that its stream needs",
};
const LIMITS: readonly string[] = ["rate_limited", "quota_exceeded"];

/**
 * Learns of each refusal for lack of a credential, a right or room within a limit: of a request, of a
 * message on a WebSocket, or of an open stream. All keys of its counts come from closed lists.
 */
export class AccessRefusals {
  /** By what was wrong with the credential. */
  readonly failures: Map<string, number> = new Map();
  /** By the right that the call needs; `keys` if that depends on the request. */
  readonly denials: Map<string, number> = new Map();
  /** By error code. */
  readonly limits: Map<string, number> = new Map();
  readonly clients: RefusedClients = new RefusedClients();
  readonly #auditor: Auditor | undefined;

  constructor(auditor: Auditor | undefined) {
    this.#auditor = auditor;
  }

  /** Lets counts exist before their first event: monitoring sees no rise in a series that begins at 1. */
  expect(access: Access): void {
    const keep = (counts: Map<string, number>, key: string): void => raise(counts, key, 0);
    for (const failure of FAILURES) keep(this.failures, failure);
    for (const code of LIMITS) keep(this.limits, code);
    keep(this.denials, actionOf(access));
  }

  /** Returns the error. `failure` says what was wrong with the credential, which the error may hide. */
  note(
    call: Call,
    error: CaucusError,
    failure: string | undefined = error.code === "unauthenticated" ? error.reason : undefined,
  ): CaucusError {
    if (failure !== undefined) raise(this.failures, failure);
    else if (error.code !== "permission_denied") raise(this.limits, error.code);
    else raise(this.denials, actionOf(call.arrival.access));
    if (failure !== undefined || error.code === "permission_denied")
      this.#remember(call, error, failure);
    // N105: the client may have a better certificate by now, which only a new connection can show.
    const { bearer, socket } = call.arrival;
    if (failure !== undefined && bearer === undefined && hasShownCertificate(socket))
      drainOf(socket)?.begin();
    call.isRefused = true;
    this.#auditor?.refused(call, error, failure);
    return error;
  }

  #remember(
    { arrival, caller, peer }: Call,
    error: CaucusError,
    failure: string | undefined,
  ): void {
    // Every client of etcd with a password meets this, and signs in again.
    if (failure === "credential_expired" && caller?.principal === undefined) return;
    const { acl, roles = [], user } = caller?.permissions ?? {};
    const ofRoles =
      roles.length === 0 ? "it has no role" : `no role allows it: ${roles.join(", ")}`;
    const lack = acl === undefined ? ofRoles : "no policy of its Consul token allows it";
    const why = failure === "certificate" ? error.message : (WHY[failure ?? ""] ?? failure ?? lack);
    const client = { address: peer.source ?? "", user, why };
    this.clients.note(client, arrival.describe().action);
  }
}

function actionOf(access: Access): string {
  return access === "credential" ? "keys" : access;
}

function raise(counts: Map<string, number>, key: string, by = 1): void {
  counts.set(key, (counts.get(key) ?? 0) + by);
}

/** The oldest entry makes room, so a crowd of strangers costs no more memory. */
const ENTRIES_MAX = 64;
const KEPT_MS = 300_000;
const TEXT_LENGTH_MAX = 300;

/** It never names a key: whoever may view the cluster can read it. */
interface RefusedClient {
  readonly address: string;
  /** Undefined unless its credential was valid. */
  readonly user: string | undefined;
  readonly why: string;
}

interface Entry extends RefusedClient {
  /** The latest that it has tried. */
  readonly action: string;
  readonly count: number;
  readonly lastMs: number;
}

/** H184: who was refused lately, and why. An operator sees this before the client's own log. */
class RefusedClients {
  readonly #entries = new Map<string, Entry>();

  note({ address, user, why }: RefusedClient, action: string): void {
    const name = JSON.stringify([address, user, why]);
    const [before, lastMs] = [this.#entries.get(name), performance.now()];
    const count = before !== undefined && lastMs - before.lastMs < KEPT_MS ? before.count + 1 : 1;
    putNewest(this.#entries, name, { address, user, why, action, count, lastMs }, ENTRIES_MAX);
  }

  /** The latest comes first. */
  list(): readonly (Omit<Entry, "lastMs"> & { readonly agoMs: number })[] {
    const shown = (text: string): string => printable(text.slice(0, TEXT_LENGTH_MAX));
    return [...this.#entries.values()]
      .map(({ action, address, count, lastMs, user, why }) => ({
        address,
        user: user && shown(user),
        why: shown(why),
        action: shown(action),
        count,
        agoMs: Math.round(performance.now() - lastMs),
      }))
      .filter(({ agoMs }) => agoMs < KEPT_MS)
      .reverse();
  }
}

function hasShownCertificate(socket: object | undefined): boolean {
  const identity = socket && identityOf(socket);
  return identity !== undefined && (identity.kind !== "none" || identity.refusal !== undefined);
}
