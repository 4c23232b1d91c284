/** N106: the credentials that clients use at this member, and that expire soon. */
import { printable, putNewest } from "@caucus/base";
import { type AuthView, type Principal, permissionsOf } from "@caucus/kv";

const HOUR_MS = 3_600_000;
/** No credential is listed earlier than this before it expires. */
export const EXPIRY_WARNING_MS_MAX: number = 14 * 24 * HOUR_MS;
/** Longer than a day, so that the credential of a nightly job stays listed. */
const IN_USE_MS = 25 * HOUR_MS;
/** Two programs on one machine can be the same user, and only one of them may have a new credential. */
const REPLACED_AFTER_MS = 10_000;
/** A further entry replaces the one that has been unused for longest. */
const ENTRIES_MAX = 1_000;
const WARNINGS_MAX = 3;

export interface UsedCredential {
  readonly principal: Principal;
  readonly user: string;
  readonly address: string;
  /** Infinite if it never expires. */
  readonly expiresAtMs: number;
}

interface Entry {
  readonly credential: UsedCredential;
  /** The date of its last request, or when it last had an open stream. */
  usedAtMs: number;
  requestedAtMs: number;
  /** Whether its client has shown a longer-lasting credential since the last request with this one. */
  hasSuccessor: boolean;
}

export interface ExpiringCredential extends Omit<UsedCredential, "principal"> {
  /** Such as `certificate`, or `token ID`. */
  readonly name: string;
  readonly usedAtMs: number;
}

export class ExpiringCredentials {
  /** By address and user. */
  readonly #entries = new Map<string, Entry>();
  readonly #view: () => AuthView;

  constructor(view: () => AuthView) {
    this.#view = view;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** Lists a credential. A stream that is merely still open does not show that its client has no other. */
  add(credential: UsedCredential, use: "request" | "stream"): void {
    const { dateMs } = this.#view();
    const key = keyOf(credential);
    let entry = this.#entries.get(key);
    if (entry !== undefined && entry.credential.expiresAtMs < credential.expiresAtMs) {
      entry.hasSuccessor = true;
      if (this.#counts(entry)) return;
    }
    if (entry?.credential.expiresAtMs !== credential.expiresAtMs)
      entry = { credential, usedAtMs: dateMs, requestedAtMs: 0, hasSuccessor: false };
    entry.usedAtMs = dateMs;
    if (use === "request") {
      entry.requestedAtMs = dateMs;
      entry.hasSuccessor = false;
    }
    putNewest(this.#entries, key, entry, ENTRIES_MAX);
  }

  /** Call this for a request whose credential does not expire soon. It may replace one that does. */
  supersede(credential: UsedCredential): void {
    const entry = this.#entries.size > 0 ? this.#entries.get(keyOf(credential)) : undefined;
    if (entry !== undefined && entry.credential.expiresAtMs < credential.expiresAtMs)
      entry.hasSuccessor = true;
  }

  /** The first to expire comes first. Expired ones stay, because their clients are locked out now. */
  list(): readonly ExpiringCredential[] {
    return [...this.#entries.values()]
      .filter((entry) => this.#counts(entry))
      .map(({ credential: { address, expiresAtMs, principal, user }, usedAtMs }) => ({
        name: nameOf(principal),
        user: printable(user),
        address,
        expiresAtMs,
        usedAtMs,
      }))
      .sort((a, b) => a.expiresAtMs - b.expiresAtMs);
  }

  /** The start of the list, as sentences. */
  warnings(): readonly string[] {
    const [all, { dateMs }] = [this.list(), this.#view()];
    const first = all.slice(0, WARNINGS_MAX).map(({ address, expiresAtMs, name, user }) => {
      const date = new Date(expiresAtMs).toISOString().slice(0, 16).replace("T", " at ");
      return `the ${name} of ${user} at ${address} ${expiresAtMs > dateMs ? "expires" : "expired"} on ${date} UTC`;
    });
    if (all.length === first.length) return first;
    return [...first, `${all.length} credentials in use expire soon; "caucus doctor" lists them`];
  }

  #counts({ credential, hasSuccessor, requestedAtMs, usedAtMs }: Entry): boolean {
    const view = this.#view();
    if (view.dateMs - usedAtMs >= IN_USE_MS) return false;
    if (hasSuccessor && view.dateMs - requestedAtMs >= REPLACED_AFTER_MS) return false;
    return permissionsOf(view, credential.principal) !== undefined;
  }
}

function keyOf({ address, user }: UsedCredential): string {
  return `${address} ${user}`;
}

function nameOf(principal: Principal): string {
  if (principal.kind === "token") return `token ${principal.id}`;
  if (principal.kind === "acl") return "Consul token";
  return principal.kind === "jwt" ? "JWT" : "certificate";
}
