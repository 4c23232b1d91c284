/** Finds who has an address, for queries under in-addr.arpa and ip6.arpa. */
import { formatIp, parseIp } from "@caucus/base";
import { type Catalog, hostIn } from "@caucus/registry";
import { octetsOf } from "./records.ts";

/** Going through all instances takes a while, so the table may be this old. */
const REBUILD_MS = 1_000;

/** A node, or the instance of a service on it. */
export interface Holder {
  readonly node: string;
  readonly service?: string;
}

export class ReverseNames {
  #holders: ReadonlyMap<string, readonly Holder[]> = new Map();
  #index = 0;
  #builtMs: number = Number.NEGATIVE_INFINITY;

  holdersOf(catalog: Catalog, address: string): readonly Holder[] {
    const { servicesIndex } = catalog.head;
    if (servicesIndex !== this.#index && performance.now() - this.#builtMs >= REBUILD_MS) {
      [this.#holders, this.#index, this.#builtMs] = [
        holdersIn(catalog),
        servicesIndex,
        performance.now(),
      ];
    }
    return this.#holders.get(address) ?? [];
  }
}

/** Nodes come before services. All are kept, because the first may be hidden. */
function holdersIn(catalog: Catalog): ReadonlyMap<string, readonly Holder[]> {
  const holders = new Map<string, Holder[]>();
  const add = (address: string, holder: Holder): void => {
    const octets = address === "" ? undefined : octetsOf(hostIn(address) ?? "");
    if (octets === undefined) return;
    const others = holders.get(formatIp(octets));
    if (others === undefined) holders.set(formatIp(octets), [holder]);
    else others.push(holder);
  };
  for (const { address, name } of catalog.nodes()) add(address, { node: name });
  for (const { name } of catalog.nodes()) {
    for (const { address, service } of catalog.instancesOf(name)) {
      if (/^[\w-]{1,63}$/.test(service)) add(address, { node: name, service });
    }
  }
  return holders;
}

/** Undefined unless the labels spell a whole address in reverse. */
export function addressIn(labels: readonly string[]): string | undefined {
  const [top, family, ...parts] = [...labels].reverse();
  if (top !== "arpa") return undefined;
  const digits = parts.join("");
  const isIpv6 = family === "ip6" && parts.length === 32 && /^[0-9a-f]{32}$/.test(digits);
  const octets = isIpv6
    ? Buffer.from(digits, "hex")
    : family === "in-addr"
      ? parseIp(parts.join("."))
      : undefined;
  return octets && formatIp(octets);
}
