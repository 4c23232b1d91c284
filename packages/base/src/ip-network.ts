import { type Address, parseAddress } from "./address.ts";
import { parseIp } from "./ip-address.ts";

export interface IpNetwork {
  /** An IPv4-mapped address counts as IPv4, so no IPv6 network has it. A zone is ignored. */
  has(ip: string): boolean;
}

/** The bits with which IPv4-mapped addresses begin. */
const MAPPED = "1".repeat(16).padStart(96, "0");

/** Parses a network in CIDR notation, such as `10.0.0.0/8` or `fd00::/8`. Undefined if `text` is none. */
export function parseNetwork(text: string): IpNetwork | undefined {
  const [, base = "", length] = /^([^/]+)\/(0|[1-9]\d{0,2})$/.exec(text) ?? [];
  const prefix = prefixBits(base, Number(length));
  if (prefix === undefined) return undefined;
  return {
    has(ip) {
      const bits = prefixBits(ip.replace(/%.*/, ""));
      return bits !== undefined && isInNetwork(prefix, bits);
    },
  };
}

/** Like {@link parseAddress}, but the host may be a network: `10.0.0.0/8:8301` or `[fd00::/8]:8301`. */
export function parseNetworkAddress(text: string): Address | undefined {
  const [length = ""] = /\/\d+(?=\]?:\d+$)/.exec(text) ?? [];
  const address = parseAddress(text.replace(length, ""));
  if (address === undefined || length === "") return address;
  const host = address.host + length;
  return parseNetwork(host) && { host, port: address.port };
}

/**
 * The first `length` bits of an address, by default all. IPv4 counts as mapped into IPv6. Undefined if `ip` is no
 * address, or has fewer bits.
 */
export function prefixBits(ip: string, length?: number): string | undefined {
  const bits = parseIp(ip)
    ?.map((octet) => octet.toString(2).padStart(8, "0"))
    .join("");
  if (bits === undefined || (length ?? 0) > bits.length) return undefined;
  return (bits.length === 32 ? MAPPED : "") + bits.slice(0, length);
}

/** Both are from {@link prefixBits}. An IPv6 network such as ::/0 does not have IPv4 along with it. */
export function isInNetwork(prefix: string, bits: string): boolean {
  return bits.startsWith(prefix) && bits.startsWith(MAPPED) === prefix.startsWith(MAPPED);
}
