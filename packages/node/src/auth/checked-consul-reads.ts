import {
  mayKnowLeasedKey,
  type Permissions,
  type RequiredPermission,
  requiredPermissions,
} from "@caucus/kv";
import { leaseOfSession, ofAcl } from "@caucus/kv/internal";
import type { ReadOptions } from "../api/kv-service.ts";
import type { ConsulReads, ListedConsulSession } from "../api/member/consul-reads.ts";

/** How many keys of a session are searched for one that the client may know. */
const TELLING_KEYS_MAX = 16;

/** What `CheckedService` does for all reads of one client. */
export interface ReadChecks {
  read<T>(demands: readonly RequiredPermission[], read: () => Promise<T>): Promise<T>;
  recent(options: ReadOptions): ReadOptions;
  /** Throws unless the client has all of these, by what this node has applied. */
  check(demands: readonly RequiredPermission[]): void;
  may(demands: readonly RequiredPermission[]): boolean;
  /** Undefined for a client that has shown no credential, and has needed none. */
  permissions(): Permissions | undefined;
}

/** K132: Consul's sessions and transactions, as far as one client may read them. */
export function checkedConsulReads(reads: ConsulReads, checks: ReadChecks): ConsulReads {
  const mayList = (
    { acl, rights, user }: Permissions,
    { owner, session }: ListedConsulSession,
  ): boolean =>
    acl === undefined
      ? owner === user || rights.has("leases:manage")
      : checks.may([ofAcl({ resource: "session", access: "read", node: session.node })]);
  return {
    transact: (command, options) =>
      checks.read(requiredPermissions(command), () =>
        reads.transact(command, checks.recent(options)),
      ),
    async sessions(query, options) {
      const page = await checks.read([], () => reads.sessions(query, checks.recent(options)));
      const permissions = checks.permissions();
      if (permissions === undefined) return page;
      const sessions = page.sessions
        .filter((listed) => mayList(permissions, listed))
        .map((listed) => withKnownKeys(permissions, listed));
      return { sessions, next: page.next, index: page.index };
    },
    async session(id, keysMax, options) {
      const looked = Math.max(keysMax, TELLING_KEYS_MAX);
      const page = await checks.read([], () => reads.session(id, looked, checks.recent(options)));
      const permissions = checks.permissions();
      const sessions = page.sessions.flatMap((found) => {
        const listed = permissions === undefined ? found : withKnownKeys(permissions, found);
        const isShown = permissions === undefined || mayList(permissions, listed);
        if (!isShown && permissions.acl !== undefined) return [];
        if (isShown || listed.keys.length > 0)
          return { ...listed, keys: listed.keys.slice(0, keysMax) };
        // An empty answer would say that the session has ended. If this passes, it just has.
        checks.check([{ kind: "lease", lease: leaseOfSession(id) }]);
        return [];
      });
      return { sessions, next: undefined, index: page.index };
    },
    sessionsChanged: (index, signal) => reads.sessionsChanged(index, signal),
  };
}

function withKnownKeys(permissions: Permissions, listed: ListedConsulSession): ListedConsulSession {
  return { ...listed, keys: listed.keys.filter((key) => mayKnowLeasedKey(permissions, key)) };
}
