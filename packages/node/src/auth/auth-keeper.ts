import { CaucusError } from "@caucus/base";
import {
  type Command,
  deadKeptMs,
  findLapsedClaims,
  findLapsedSessions,
  readAuthUsage,
  readStateLevel,
  STATE_LEVEL,
  type TokenRecord,
} from "@caucus/kv";
import type { NodeContext } from "../runtime/node-context.ts";
import type { AccessControl } from "./access-control.ts";

const LOOK_EVERY_MS = 250;
/** Longer than a rest. */
const SOON_MS = 2_000;
/** Between two pages of tokens or claims, so that clients get their turn. */
const PAUSE_MS = 1;
const PAGE_TOKENS = 1_000;
/** For this long, an expired token is still listed, and its client is told why it is refused. */
const EXPIRED_KEPT_MS: number = 7 * 86_400_000;

export interface AuthKeeperParts extends Pick<NodeContext, "logger" | "rest" | "signal" | "sleep"> {
  readonly access: AccessControl;
  readonly isLeader: () => boolean;
  /** Whether this node refuses clients without a credential, whatever the state says. */
  readonly requiresAuth: boolean;
}

/**
 * N104: while this node leads, makes the cluster require authentication if the node does, takes locks
 * from users who may no longer have them, and removes tokens that expired long ago, or sooner if
 * their table is nearly full (N240).
 */
export class AuthKeeper {
  readonly #parts: AuthKeeperParts;
  /** There is nothing to do until the rights have another version, or a token expires or may be deleted. */
  #done = { version: 0, expiryMs: Number.POSITIVE_INFINITY, deletionMs: Number.POSITIVE_INFINITY };

  constructor(parts: AuthKeeperParts) {
    this.#parts = parts;
  }

  /** Resolves when the node stops. */
  async run(): Promise<void> {
    const { access, isLeader, rest, signal, sleep } = this.#parts;
    while (!signal.aborted) {
      let isIdle = false;
      try {
        // A follower looks at the date too, because it may lead in the midst of a jump.
        const dateMs = access.trustedDateMs();
        isIdle = !isLeader() || (await this.#step(dateMs));
      } catch (thrown) {
        // A write has failed. The next step tries again.
        if (!(thrown instanceof CaucusError)) throw thrown;
      }
      await (isIdle ? rest : sleep)(LOOK_EVERY_MS);
    }
  }

  /** Returns whether there is nothing to do, now or soon. */
  async #step(dateMs: number): Promise<boolean> {
    const { access, logger, requiresAuth } = this.#parts;
    const { auth, state } = access.view();
    if (requiresAuth && !auth.isRequired && readStateLevel(state) >= STATE_LEVEL.rights) {
      await access.writeAsMember({ kind: "require-auth" });
      logger.info("the cluster requires authentication from now on");
    }
    const { deletionMs, expiryMs } = this.#done;
    const isDue = dateMs >= expiryMs || (dateMs >= deletionMs && access.deletionDateMs() > 0);
    if (auth.version === this.#done.version && !isDue) return dateMs + SOON_MS < expiryMs;
    await access.catchUp();
    const { version } = access.auth;
    const tokens = await this.#tokens();
    await this.#releaseLapsedClaims(tokens, version, dateMs);
    const mortal = tokens.filter(({ expiresAtMs }) => expiresAtMs !== 0);
    const keptMs = Math.min(EXPIRED_KEPT_MS, deadKeptMs(readAuthUsage(access.view().state)));
    const deletionDateMs = access.deletionDateMs();
    const old = mortal
      .filter(({ expiresAtMs }) => expiresAtMs + keptMs <= deletionDateMs)
      .sort((a, b) => a.expiresAtMs - b.expiresAtMs)
      .slice(0, PAGE_TOKENS);
    await this.#write(
      old.map(({ name }) => ({ kind: "delete-auth-record", table: "token", name })),
    );
    if (old.length > 0) logger.info("deleted expired tokens", { count: old.length });
    const firstAfter = (afterMs: number): number =>
      mortal.reduce(
        (first, { expiresAtMs }) => (expiresAtMs > afterMs ? Math.min(first, expiresAtMs) : first),
        Number.POSITIVE_INFINITY,
      );
    this.#done = { version, expiryMs: firstAfter(dateMs), deletionMs: firstAfter(0) + keptMs };
    return false;
  }

  async #tokens(): Promise<readonly TokenRecord[]> {
    const tokens: TokenRecord[] = [];
    for (;;) {
      const page = this.#parts.access.list("token", tokens.at(-1)?.name ?? "", PAGE_TOKENS);
      tokens.push(...page);
      if (page.length < PAGE_TOKENS) return tokens;
      await this.#pause();
    }
  }

  /** Stops if the rights change meanwhile: a token that is not in `tokens` may justify a claim. */
  async #releaseLapsedClaims(
    tokens: readonly TokenRecord[],
    version: number,
    dateMs: number,
  ): Promise<void> {
    const { access } = this.#parts;
    const byLabel = new Map<string, string[]>(tokens.map(({ label }) => [label, []]));
    for (const { label, name } of tokens) byLabel.get(label)?.push(name);
    for (const find of [findLapsedClaims, findLapsedSessions]) {
      let from: Uint8Array | undefined;
      while (access.auth.version === version) {
        const { next, releases } = find({ ...access.view(), dateMs }, byLabel, from);
        await this.#write(releases);
        if (next === undefined) break;
        from = next;
        await this.#pause();
      }
    }
  }

  async #write(commands: readonly Command[]): Promise<void> {
    await Promise.all(commands.map((command) => this.#parts.access.writeAsMember(command)));
  }

  async #pause(): Promise<void> {
    await this.#parts.sleep(PAUSE_MS);
    if (this.#parts.signal.aborted) throw new CaucusError("aborted", "the node is stopping");
  }
}
