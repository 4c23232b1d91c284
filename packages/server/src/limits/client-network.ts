import { isIPv6 } from "node:net";

/**
 * Identifies a client by its IPv4 address or its IPv6 /64 network, because one host may own a whole
 * /64.
 */
export function clientNetwork(address: string = ""): string {
  // An address with dots belongs to an IPv4 client on an IPv6 socket.
  if (address.includes(".") || !isIPv6(address)) return address;
  const [head = [], tail = []] = address.split("::").map((part) => part.split(":").filter(Boolean));
  const zeros = Array<string>(8 - head.length - tail.length).fill("0");
  return [...head, ...zeros, ...tail].slice(0, 4).join(":");
}

/** The address of a client for logs. One of IPv4 looks the same, whatever socket it has reached. */
export function clientAddress(address: string | undefined): string | undefined {
  return address?.replace(/^::ffff:(?=\d+\.)/, "");
}

export const ADDRESS_PREFIX = "address:";

/** Names a {@link clientNetwork} as a caller: `address:10.0.0.7`, or `address:2001:db8:0:1::/64`. */
export function addressCaller(network: string): string {
  return ADDRESS_PREFIX + (network.includes(".") ? clientAddress(network) : `${network}::/64`);
}
