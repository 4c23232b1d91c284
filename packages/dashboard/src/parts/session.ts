/** Who uses the page, and what they may do. The token lives only in this object, in memory. */
import { type Client, createClient, type Identity } from "@caucus/client";
import { type Context, createContext } from "preact";
import { useContext } from "preact/hooks";
import { pageTransport } from "./transport.ts";

export type Right = NonNullable<Identity["rights"]>[number];

/** For a call on which the node may have to work for longer. The others have the client's 5 s. */
export const PATIENTLY = { timeoutMs: 10_000 } as const;

/** The longest timeout that a node takes. */
export const TIMEOUT_MS_MAX = 60_000;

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

/** `ended` is aborted when its user is signed out. */
export function connect(token?: string, ended: AbortSignal = new AbortController().signal): Client {
  return createClient({
    endpoints: [location.origin],
    token,
    // No timeout outlasts this pause, so each call is sent once. Views repeat their reads themselves, and
    // only the user repeats a change.
    retryPauseMs: TIMEOUT_MS_MAX,
    transport: pageTransport(ended),
  });
}

export function accessOf({ readable = [], rights, user }: Partial<Identity>): Access {
  return { user, has: (right) => rights?.includes(right) ?? true, readable };
}
