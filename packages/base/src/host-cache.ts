import { putNewest } from "./newest-entries.ts";

const HOSTS_MAX = 256;
/** How long a new lookup is awaited if the last addresses could be used instead, in ms. */
const FRESH_MS = 100;
/** The last addresses are dropped once the name has not existed for this long, in ms. */
const GONE_MS = 60_000;

interface HostAddress {
  readonly address: string;
  readonly family: number;
}

interface Lookup {
  /** Settles with the lookup. */
  readonly found: Promise<HostAddress[]>;
  /** Resolves with it, but after `FRESH_MS` at the latest. */
  readonly awaited: Promise<unknown>;
}

interface Host {
  last?: HostAddress[] | undefined;
  goneSinceMs?: number | undefined;
  lookup?: Lookup | undefined;
}

type LookupCallback = (error: Error | null, found: string | HostAddress[], family?: number) => void;

/**
 * Looks names up for connections. A lookup outlives the attempt that began it, and while it is slow
 * or fails, the last addresses are used. Each use asks again, so a name that moves is followed.
 */
export class HostCache {
  readonly #hosts: Map<string, Host> = new Map();

  /** Whether the name has no address yet, because its lookup is still under way. */
  isAwaited(name: string): boolean {
    const host = this.#hosts.get(name);
    return host?.lookup !== undefined && host.last === undefined;
  }

  /** Rejects with the system's error if no address is known. */
  async addressesOf(name: string): Promise<HostAddress[]> {
    const host = this.#hosts.get(name) ?? {};
    putNewest(this.#hosts, name, host, HOSTS_MAX);
    host.lookup ??= lookUp(name, host);
    const { awaited, found } = host.lookup;
    await awaited;
    return host.last ?? found;
  }

  /** For the option `lookup` of sockets and HTTP requests. */
  readonly lookup = (
    name: string,
    { all, family }: { readonly all?: boolean | undefined; readonly family?: unknown },
    done: LookupCallback,
  ): void => {
    const answer = (addresses: HostAddress[]): void => {
      const first = addresses.find((one) => one.family === family) ?? addresses[0];
      if (all) done(null, addresses);
      else done(null, first?.address ?? "", first?.family);
    };
    this.addressesOf(name).then(answer, (error: Error) => done(error, []));
  };
}

function lookUp(name: string, host: Host): Lookup {
  // Not an import, so that browsers and bundlers can load this file.
  const found = process.getBuiltinModule("node:dns").promises.lookup(name, { all: true });
  const noted = found.then(
    (last) => Object.assign(host, { last, goneSinceMs: undefined, lookup: undefined }),
    ({ code }: { readonly code?: string }) => {
      host.lookup = undefined;
      if (code !== "ENOTFOUND") return;
      // Sooner or later, somebody else gets the address of a name that is gone.
      host.goneSinceMs ??= Date.now();
      if (Date.now() - host.goneSinceMs >= GONE_MS) host.last = undefined;
    },
  );
  const awaited = new Promise((resolve) => {
    const timer = setTimeout(resolve, FRESH_MS);
    void noted.then(resolve).then(() => clearTimeout(timer));
  });
  return { found, awaited };
}
