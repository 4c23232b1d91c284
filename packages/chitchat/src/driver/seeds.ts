import { type Logger, type OptionProblems, parseAddress } from "@caucus/base";
import { canonicalHost, type SocketAddress } from "../core/socket-address.ts";
import type { ResolveHost } from "./ports.ts";

/** Maximum number of addresses used per name. */
const ADDRESSES_MAX = 64;
const REFRESH_MS = 60_000;
/** Replaces REFRESH_MS while a name has no address: its node may be just starting. */
const RETRY_MS = 2_000;

interface NamedSeed {
  readonly host: string;
  readonly port: number;
  addresses: readonly SocketAddress[];
  isAsking?: boolean;
  hasFailed?: boolean;
}

/** Where to look for a cluster: fixed addresses, and names that are resolved repeatedly. */
export class Seeds {
  readonly #fixed: SocketAddress[] = [];
  readonly #named: NamedSeed[] = [];
  readonly #resolve: ResolveHost;
  readonly #logger: Logger;

  constructor(
    seeds: readonly string[],
    resolve: ResolveHost,
    logger: Logger,
    problems: OptionProblems,
  ) {
    this.#resolve = resolve;
    this.#logger = logger;
    for (const seed of seeds) {
      const address = parseAddress(seed);
      if (address === undefined) {
        problems.add("seed", seed, "ip:port, [ipv6]:port or name:port");
        continue;
      }
      const host = canonicalHost(address.host);
      if (host === undefined) this.#named.push({ ...address, addresses: [] });
      else this.#fixed.push({ host, port: address.port });
    }
  }

  get hasNames(): boolean {
    return this.#named.length > 0;
  }

  addresses(): readonly SocketAddress[] {
    return [...this.#fixed, ...this.#named.flatMap(({ addresses }) => addresses)];
  }

  /**
   * The addresses of each seed. A name may have IPv4 and IPv6 addresses, but an IPv4 socket can reach
   * only the IPv4 ones.
   */
  reachableFrom(local: SocketAddress): readonly (readonly SocketAddress[])[] {
    const isIpv6 = local.host.includes(":");
    return [
      ...this.#fixed.map((one) => [one]),
      ...this.#named.map(({ addresses }) => addresses),
    ].map((addresses) => addresses.filter(({ host }) => isIpv6 || !host.includes(":")));
  }

  /** The time until the names should be resolved again, in ms. */
  get refreshMs(): number {
    return this.#named.some(({ addresses }) => addresses.length === 0) ? RETRY_MS : REFRESH_MS;
  }

  /** Resolves all names. A name that can't be resolved keeps its last addresses. */
  async refresh(): Promise<void> {
    await Promise.all(this.#named.map((seed) => this.#refreshOne(seed)));
  }

  async #refreshOne(seed: NamedSeed): Promise<void> {
    if (seed.isAsking === true) return;
    seed.isAsking = true;
    try {
      const found = await this.#resolve(seed.host);
      const hosts = found.map(canonicalHost).filter((host) => host !== undefined);
      seed.addresses = hosts.slice(0, ADDRESSES_MAX).map((host) => ({ host, port: seed.port }));
      seed.hasFailed = false;
    } catch (error) {
      const level = seed.hasFailed === true ? "debug" : "warn";
      seed.hasFailed = true;
      this.#logger[level]("the name of a seed could not be resolved", {
        seed: seed.host,
        error: String(error),
      });
    } finally {
      seed.isAsking = false;
    }
  }
}
