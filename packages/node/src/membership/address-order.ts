import { type Address, compareAddresses, parseAddress } from "@caucus/base";

/**
 * N4: picks the node that creates a cluster (docs/design/membership.md). All members must pick the same
 * node from the same list, so the choice depends only on how the addresses are written: host names
 * are not resolved. If the lowest address is written in two ways, the first one is returned.
 */
export function lowestAddress(addresses: readonly [string, ...string[]]): string {
  return addresses.reduce((lowest, address) =>
    compareAddresses(read(address), read(lowest)) < 0 ? address : lowest,
  );
}

/** Also accepts text that is not an address, because a misbehaving peer could send it. */
function read(text: string): Address {
  return parseAddress(text, 0) ?? { host: text, port: 0 };
}
