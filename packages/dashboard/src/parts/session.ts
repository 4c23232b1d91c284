/** Who uses the page, and what they may do. The token lives only in this object, in memory. */
import { type Client, createClient } from "@caucus/client";
import { type Context, createContext } from "preact";
import { useContext } from "preact/hooks";

const RIGHTS = [
  "gossip:read",
  "cluster:view",
  "cluster:operate",
  "leases:manage",
  "backup",
] as const;

export type Right = (typeof RIGHTS)[number];

export interface Session {
  readonly client: Client;
  /** Undefined without a token. */
  readonly user: string | undefined;
  readonly rights: ReadonlySet<Right>;
  /** Called when the cluster no longer takes the token. */
  readonly end: (why: string) => void;
}

export const SESSION: Context<Session | undefined> = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  return useContext(SESSION) as Session;
}

/** Rejects with CaucusError if the token is refused. */
export async function openSession(
  token: string | undefined,
  end: Session["end"],
): Promise<Session> {
  // Only one node can be asked, so trying again many times is of no use.
  const client = createClient({
    endpoints: [location.origin],
    token,
    retryPauseMs: 500,
    timeoutMs: 3_000,
  });
  if (token === undefined) return { client, user: undefined, rights: new Set(RIGHTS), end };
  const { user } = await client.auth.whoami();
  const answers = await Promise.all(RIGHTS.map((right) => client.auth.can({ right })));
  return {
    client,
    user,
    rights: new Set(RIGHTS.filter((_, at) => answers[at]?.allowed)),
    end,
  };
}
