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
