/**
 * Judges what one client asks of this node.
 *
 * N100: a no is given only from a state that is at least as new as the request. A yes may come from
 * an older one where something else makes up for that: writes are judged again when they are
 * applied, linearizable reads when they are read, and streams as the state moves on.
 */
import { CaucusError } from "@caucus/base";
import {
  authorize,
  INVALID_CREDENTIAL,
  type Permissions,
  type Principal,
  permissionsOf,
  type RefusedResult,
  type RequiredPermission,
  type Right,
} from "@caucus/kv";
import type { Caller, Credential, Hold, KeyUse } from "../api/caller.ts";
import { commandError } from "../api/refusals.ts";
import type { ReadOptions } from "../api/request-options.ts";
import { uncheckedError } from "../requests/authorizer.ts";
import { Store } from "../requests/store.ts";
import type { AccessControl } from "./access-control.ts";
import { standingOf } from "./standing.ts";

/** N102: for how long a node that has lost its cluster still hands out keys by the rights it knows. */
const RIGHTS_STALE_MS_MAX = 10_000;

/** What these allow can't be taken back, and most of it is not judged a second time. */
export const GRAVE_RIGHTS: ReadonlySet<Right> = new Set([
  "cluster:operate",
  "auth:manage",
  "backup",
  "history:compact",
]);

export class CheckedCaller implements Caller {
  readonly keyValues: Store;
  readonly leases: Store;
  readonly principal: Principal | undefined;
  /** Is told of each refusal for lack of a credential, a right or room within a limit. */
  readonly refused: (error: CaucusError) => void;
  used: ((use: KeyUse) => void) | undefined;
  /** Called whenever one of its open streams is judged, and may go on. */
  held: ((access: AccessControl, caller: CheckedCaller) => void) | undefined;
  /** The call that it was made for, so that `held` need not be a closure. */
  origin: object | undefined;
  readonly #access: AccessControl;
  readonly #credential: Credential;
  #permissions: Permissions | undefined;
  #demands: readonly RequiredPermission[] = [];
  #nextRefresh: Promise<unknown> | undefined;

  constructor(
    access: AccessControl,
    credential: Credential,
    refused: (error: CaucusError) => void,
  ) {
    this.#access = access;
    this.#credential = credential;
    this.refused = refused;
    this.principal = credential.principal;
    this.keyValues = new Store(access.storeParts, this);
    this.leases = this.keyValues;
  }

  get permissions(): Permissions | undefined {
    return this.#permissions;
  }

  get acceptedUntilMs(): number | undefined {
    return this.#credential.acceptedUntilMs;
  }

  get demands(): readonly RequiredPermission[] {
    return this.#demands;
  }

  /** Whether the state can take its rights away. */
  get isRevocable(): boolean {
    return this.principal !== undefined && this.principal.kind !== "root";
  }

  /** H104: false for strangers and guests. */
  get isUser(): boolean {
    return standingOf(this) === "user";
  }

  /** By what this node has applied now; undefined without a valid credential. */
  currentPermissions(): Permissions | undefined {
    return this.principal && permissionsOf(this.#access.view(), this.principal);
  }

  /** N102: makes a local read wait unless the permissions on this node are recent. */
  withRecentPermissions(options: ReadOptions): ReadOptions {
    const { principal } = this;
    if (options.consistency !== "local" || principal === undefined || !this.isRevocable)
      return options;
    const { maxStaleMs } = options;
    return maxStaleMs === undefined
      ? { ...options, ...this.#access.rightsWithin(principal, RIGHTS_STALE_MS_MAX) }
      : { ...options, maxStaleMs: Math.min(maxStaleMs, RIGHTS_STALE_MS_MAX) };
  }

  denial(demands: readonly RequiredPermission[]): RefusedResult | undefined {
    const { isWithdrawn, principal, tokenHash } = this.#credential;
    const view = this.#access.view();
    this.#demands = demands;
    if (principal === undefined) return authorize(view, principal, demands);
    const permissions = permissionsOf(view, principal);
    // The time that comparing hashes takes tells nothing about the token.
    if (permissions?.token?.hash !== tokenHash) return INVALID_CREDENTIAL;
    this.#permissions = permissions ?? this.#permissions;
    const denial = authorize(view, principal, demands);
    if (denial !== undefined) return denial;
    if (permissions?.token !== undefined) this.#access.touch(permissions.token, view.dateMs);
    return isWithdrawn?.() === true ? INVALID_CREDENTIAL : undefined;
  }

  /** Throws the {@link denial}, if there is one. */
  check(demands: readonly RequiredPermission[]): void {
    const denial = this.denial(demands);
    if (denial !== undefined) this.#refuse(commandError(denial));
  }

  /** Catches up first. Nothing has been done yet, whatever goes wrong. */
  async checkAnew(demands: readonly RequiredPermission[], maxStaleMs = 0): Promise<void> {
    if (this.isRevocable) await this.#access.catchUp(maxStaleMs).catch(cannotCheck);
    if (maxStaleMs > 0 && this.denial(demands) !== undefined) await this.checkAnew(demands);
    else this.check(demands);
  }

  hasAtOnce(demands: readonly RequiredPermission[]): boolean {
    return this.denial(demands) === undefined && demands.every(worksWithoutQuorum);
  }

  async require(demands: readonly RequiredPermission[]): Promise<void> {
    if (this.hasAtOnce(demands)) return;
    const isGrave = demands.some(({ kind }) => kind === "right" || kind === "secret");
    // A backup makes its own read, but the routes behind other grave rights expect the latest state.
    const isBackup = demands.every((each) => each.kind === "right" && each.right === "backup");
    const { principal } = this;
    if (principal !== undefined && this.isRevocable && (isBackup || !isGrave)) {
      await this.#refreshRights(principal, isGrave ? 0 : RIGHTS_STALE_MS_MAX);
      if (this.denial(demands) === undefined) return;
    }
    await this.checkAnew(demands);
  }

  /** One message can renew a thousand leases, so calls share a read that has not begun yet. */
  #refreshRights(principal: Principal, maxStaleMs: number): Promise<unknown> {
    const access = this.#access;
    const read = (): Promise<unknown> =>
      access.service.history(access.rightsWithin(principal, maxStaleMs)).catch(cannotCheck);
    if (maxStaleMs === 0) return read();
    this.#nextRefresh ??= Promise.resolve().then(() => {
      this.#nextRefresh = undefined;
      return read();
    });
    return this.#nextRefresh;
  }

  hold(
    demands: readonly RequiredPermission[],
    end: (error: CaucusError) => void,
    isStream: boolean = true,
  ): Hold {
    this.check(demands);
    // A connection that only carries streams is none itself.
    const released = isStream && demands.length > 0 ? this.countStream() : undefined;
    const denial = (): CaucusError | undefined => {
      const found = this.denial(demands);
      if (found === undefined) {
        this.held?.(this.#access, this);
        return undefined;
      }
      const { code, message, reason } = commandError(found);
      // After these two, a client tries a newer credential.
      const isOutdated =
        reason === "credential_expired" ||
        (reason === "invalid_token" && this.principal?.kind === "password");
      const error = new CaucusError(code, message, {
        reason: isOutdated ? reason : "permission_revoked",
      });
      this.refused(error);
      return error;
    };
    const { isWithdrawn, principal, tokenHash } = this.#credential;
    const dependsOnRights =
      isWithdrawn === undefined && demands.every(({ kind }) => kind === "keys");
    const group = dependsOnRights ? (tokenHash ?? JSON.stringify(principal)) : undefined;
    return this.#access.holds.add(denial, end, () => released?.(), group);
  }

  /** For a stream that has no {@link hold}. Returns the function to call when it ends. */
  countStream(): (() => void) | undefined {
    return this.#measure((of) => this.#access.meters.openStream(of));
  }

  countRequest(): void {
    this.#measure((of) => this.#access.meters.spend(of, "requestsPerSecond", () => 1));
  }

  countWrite(bytes: () => number): void {
    this.#measure((of) => this.#access.meters.spend(of, "writeBytesPerSecond", bytes));
  }

  #measure<T>(measure: (of: Permissions) => T): T | undefined {
    try {
      return this.#permissions && measure(this.#permissions);
    } catch (thrown) {
      return this.#refuse(CaucusError.from(thrown));
    }
  }

  #refuse(error: CaucusError): never {
    this.refused(error);
    throw error;
  }
}

function cannotCheck(thrown: unknown): never {
  const { code, retryAfterSeconds } = CaucusError.from(thrown);
  throw uncheckedError(code, retryAfterSeconds);
}

/** Gossip and metrics are needed most when there is no leader. */
function worksWithoutQuorum(demand: RequiredPermission): boolean {
  return demand.kind === "right" && !GRAVE_RIGHTS.has(demand.right);
}
