/**
 * V14: what an agent knows about the rights of its clients. A member's answer holds until any right in
 * the cluster changes, and after that for as long as no member answers.
 */
import { hash } from "node:crypto";
import { CaucusError, putNewest } from "@caucus/base";
import { aclAllows, describeAclDemand, type RegistryCommand } from "@caucus/kv";
import { allows, type Grants, sightOf } from "../core/grants.ts";
import type { ClusterLink, RegistryUser, Timers } from "./ports.ts";

const USERS_MAX = 10_000;
/** Some ends of a credential change no right, like the removal of the key that has signed a JWT. */
const FRESH_MS = 10_000;
/** After a question that no member has answered, known users are not kept waiting for this long. */
const REST_MS = 2_000;
/** A known user waits no longer for busy members, although the question goes on. */
const ANSWER_MS_MAX = 6_000;

export interface GrantsAnswer {
  readonly grants: Grants;
  readonly user: string;
  readonly expiresInMs: number | undefined;
  readonly rightsVersion: number;
  readonly cluster: string | undefined;
}

/** How an agent reaches the members, also on behalf of its clients. */
export interface AgentLink extends ClusterLink {
  /** The highest that the feed has told, and the cluster that it is of. */
  readonly rights: { readonly cluster: string | undefined; readonly version: number };
  /** With `isOfConsul`, here and below, a client without a credential has the anonymous token. */
  grantsOf(bearer: string | undefined, isOfConsul?: boolean): Promise<GrantsAnswer>;
  grantsOfRole(role: string): Promise<GrantsAnswer>;
  writeAs(
    bearer: string | undefined,
    command: RegistryCommand,
    isOfConsul?: boolean,
  ): Promise<number>;
  close(): void;
}

interface Known extends GrantsAnswer {
  readonly askedMs: number;
}

export class KnownUsers {
  readonly #link: AgentLink;
  readonly #timers: Timers;
  readonly #isCutOff: () => boolean;
  /** The last answers, by the hashes of their credentials. */
  readonly #known = new Map<string, Known>();
  /** The open questions, whose number the link limits. */
  readonly #asking = new Map<string, Promise<Known>>();
  #restUntilMs = 0;

  constructor(link: AgentLink, timers: Timers, isCutOff: () => boolean) {
    this.#link = link;
    this.#timers = timers;
    this.#isCutOff = isCutOff;
  }

  userOf(bearer: string | undefined, isOfConsul = false): RegistryUser {
    const key = bearer === undefined ? `nobody ${isOfConsul}` : hash("sha256", bearer, "base64");
    const ask = (): Promise<GrantsAnswer> => this.#link.grantsOf(bearer, isOfConsul);
    return {
      require: async (verb, name) => {
        const { grants, user } = await this.#current(key, ask);
        if (allows(grants, verb, name)) return;
        const what = name === "" ? "all services" : `the service ${JSON.stringify(name)}`;
        throw new CaucusError("permission_denied", `${user} may not ${verb} ${what}`, NOT_APPLIED);
      },
      rights: async () => {
        const { grants } = await this.#current(key, ask);
        return (verb, name) => allows(grants, verb, name);
      },
      discoverable: async () => sightOf((await this.#current(key, ask)).grants),
      acl: async () => (await this.#current(key, ask)).grants.acl,
      requireAcl: async (...demands) => {
        const {
          grants: { acl },
          user,
        } = await this.#current(key, ask);
        if (acl === undefined || demands.some((demand) => aclAllows(acl, demand)))
          return acl !== undefined;
        const lack = demands.map(describeAclDemand).join(" or ");
        throw new CaucusError("permission_denied", `${user} lacks ${lack}`, NOT_APPLIED);
      },
      write: (command) => this.#link.writeAs(bearer, command, isOfConsul),
    };
  }

  /** Changes whenever an answer may: with the rights, and when members are asked again after a pause. */
  get version(): number {
    return this.#isCutOff() || this.#timers.nowMs() < this.#restUntilMs
      ? -1
      : this.#link.rights.version;
  }

  /** Does not wait: what was last heard about the role, if anything. */
  grantsOfRole(role: string): Grants | undefined {
    const key = `role ${role}`;
    const known = this.#known.get(key);
    if (known === undefined || !this.#isFresh(known)) {
      const isResting = this.#timers.nowMs() < this.#restUntilMs;
      if (!isResting) this.#ask(key, () => this.#link.grantsOfRole(role)).catch(() => {});
    }
    return known?.grants;
  }

  async #current(key: string, ask: () => Promise<GrantsAnswer>): Promise<Known> {
    const nowMs = this.#timers.nowMs();
    const found = this.#known.get(key);
    if (
      found !== undefined &&
      nowMs >= found.askedMs + (found.expiresInMs ?? Number.POSITIVE_INFINITY)
    ) {
      const options = { ...NOT_APPLIED, reason: "credential_expired" } as const;
      throw new CaucusError("unauthenticated", "the credential has expired", options);
    }
    const known = found?.cluster === this.#link.rights.cluster ? found : undefined;
    if (known === undefined) return await this.#ask(key, ask);
    if (this.#isFresh(known) || this.#isCutOff() || nowMs < this.#restUntilMs) return known;
    const late = Promise.withResolvers<Known>();
    const cancel = this.#timers.after(ANSWER_MS_MAX, () => {
      this.#restUntilMs = this.#timers.nowMs() + REST_MS;
      late.resolve(known);
    });
    try {
      return await Promise.race([this.#ask(key, ask), late.promise]);
    } catch (thrown) {
      if (isRefusal(thrown)) throw thrown;
      return known;
    } finally {
      cancel();
    }
  }

  #isFresh({ askedMs, cluster, rightsVersion }: Known): boolean {
    const { rights } = this.#link;
    const isRecent = this.#timers.nowMs() - askedMs < FRESH_MS;
    return isRecent && cluster === rights.cluster && rightsVersion >= rights.version;
  }

  async #ask(key: string, ask: () => Promise<GrantsAnswer>): Promise<Known> {
    const shared = this.#asking.get(key);
    if (shared !== undefined) return await shared;
    const askedMs = this.#timers.nowMs();
    const asking = ask().then((answer): Known => ({ ...answer, askedMs }));
    this.#asking.set(key, asking);
    try {
      const known = await asking;
      putNewest(this.#known, key, known, USERS_MAX);
      this.#restUntilMs = 0;
      return known;
    } catch (thrown) {
      if (isRefusal(thrown)) this.#known.delete(key);
      // A flood of questions must not keep old answers in force after it has ended.
      else if (CaucusError.from(thrown).code !== "overloaded") {
        this.#restUntilMs = this.#timers.nowMs() + REST_MS;
      }
      throw thrown;
    } finally {
      this.#asking.delete(key);
    }
  }
}

const NOT_APPLIED = { outcome: "not_applied" } as const;

export function isRefusal(thrown: unknown): boolean {
  const { code, reason } = CaucusError.from(thrown);
  return code === "unauthenticated" || code === "permission_denied" || reason === "invalid_token";
}
