/** Keeps the rules of the token with which DNS answers at hand, because a query can't wait for them. */
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, type Logger } from "@caucus/base";
import { aclAllows } from "@caucus/kv";
import type { RegistryUser } from "./ports.ts";

const REFRESH_MS = 250;
/** Members throttle an address that shows more than 20 invalid tokens a minute. */
const REFUSED_PAUSE_MS = 10_000;

/** Gives another function whenever the rules have changed, and undefined while they are not known. */
export type TokenRules = () =>
  | ((resource: "node" | "service", name: string) => boolean)
  | undefined;

export function followRules(
  user: () => RegistryUser,
  logger: Logger,
  stopping: AbortSignal,
): TokenRules {
  let known: { readonly id: string; readonly mayRead: ReturnType<TokenRules> } | undefined;
  let logged: string | undefined;
  const refresh = async (): Promise<number> => {
    try {
      const acl = await user().acl?.();
      if (acl === undefined) throw new CaucusError("unauthenticated", "it is no token of Consul");
      if (acl.id !== known?.id)
        known = {
          id: acl.id,
          mayRead: (resource, name) => aclAllows(acl, { resource, access: "read", name }),
        };
      logged = undefined;
      return REFRESH_MS;
    } catch (thrown) {
      known = undefined;
      const { code, message } = CaucusError.from(thrown);
      if (code !== "unauthenticated" && code !== "rate_limited") return REFRESH_MS;
      if (message !== logged)
        logger.warn(`DNS answers SERVFAIL, because its token of Consul is refused: ${message}`);
      logged = message;
      return REFUSED_PAUSE_MS;
    }
  };
  void (async () => {
    while (!stopping.aborted) await sleep(await refresh(), undefined, { ref: false });
  })();
  return () => known?.mayRead;
}
