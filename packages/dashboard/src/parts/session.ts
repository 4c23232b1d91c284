/** Who uses the page, and what they may do. The token lives only in this object, in memory. */
import { type Client, createClient, type Identity } from "@caucus/client";
import { type Context, createContext } from "preact";
import { useContext } from "preact/hooks";

export type Right = NonNullable<Identity["rights"]>[number];

/**
 * The client pauses for this long before it tries again, so a call whose timeout is no longer is sent only
 * once. Views repeat their reads themselves, and only the user repeats a change.
 */
export const PATIENTLY = { timeoutMs: 10_000 } as const;

/** Whether the cluster has a secret. */
export const NEEDS_TOKEN: boolean =
  document.querySelector('meta[name="caucus-token"][content="required"]') !== null;

export interface Access {
  /** Undefined without a token. */
  readonly user: string | undefined;
  /** True unless the cluster has said otherwise. */
  readonly has: (right: Right) => boolean;
  readonly readable: NonNullable<Identity["readable"]>;
}

export interface Session extends Access {
  readonly client: Client;
  /** Called when the cluster no longer takes the token. */
  readonly end: (why: string) => void;
}

export const SESSION: Context<Session | undefined> = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  return useContext(SESSION) as Session;
}

export function connect(token?: string): Client {
  return createClient({
    endpoints: [location.origin],
    token,
    retryPauseMs: PATIENTLY.timeoutMs,
    timeoutMs: 3_000,
  });
}

export function accessOf({ readable = [], rights, user }: Partial<Identity>): Access {
  return { user, has: (right) => rights?.includes(right) ?? true, readable };
}
