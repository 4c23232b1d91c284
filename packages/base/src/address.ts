/** Parses, formats and orders `host:port` addresses from flags, files, requests and peers. */
import { parseIp } from "./ip-address.ts";
import { compareTexts } from "./text-order.ts";

/** Where a process listens or can be reached. */
export interface Address {
  /** A name or an IP address. IPv6 addresses are stored without brackets. */
  readonly host: string;
  /** 1 to 65535, or 0 to let the system choose. */
  readonly port: number;
}

/**
 * Captures either an IPv6 address and its zone (such as `%eth0`), or a name or IPv4 address. The
 * last group is the port.
 */
const ADDRESS = /^(?:\[([\da-fA-F:.]+)(%[\w.-]+)?\]|([\p{L}\p{M}\p{N}._-]{1,253})):(\d{1,5})$/u;

/**
 * Parses `host:port` or `[ipv6]:port`. Returns undefined if `text` is neither, or if the port is
 * not between `portMin` (default 1) and 65535.
 */
export function parseAddress(text: string, portMin: number = 1): Address | undefined {
  const [, ipv6, zone = "", name = "", digits] = ADDRESS.exec(text) ?? [];
  const port = Number(digits);
  if (!(port >= portMin && port <= 65_535)) return undefined;
  if (ipv6 !== undefined) {
    return parseIp(ipv6)?.length === 16 ? { host: ipv6 + zone, port } : undefined;
  }
  // Text of only digits and dots is never a name: if it is not a valid IPv4 address, it is a typo.
  return /^[\d.]+$/.test(name) && parseIp(name) === undefined ? undefined : { host: name, port };
}

/** The inverse of {@link parseAddress}. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Sorts IPv4 addresses first, then IPv6 addresses, then names. Within each group, sorts by octets
 * (names by lowercase text in UTF-16 order), then by port. Returns 0 if both are the same address,
 * however they are spelled.
 */
export function compareAddresses(a: Address, b: Address): number {
  return (a.host === b.host ? 0 : compareHosts(a.host, b.host)) || a.port - b.port;
}

function compareHosts(a: string, b: string): number {
  const [left, right] = [parseIp(a) ?? [], parseIp(b) ?? []];
  if (left.length !== right.length) return rank(left) - rank(right);
  if (left.length === 0) return compareTexts(a.toLowerCase(), b.toLowerCase());
  const at = left.findIndex((octet, place) => octet !== right[place]);
  return at < 0 ? 0 : (left[at] as number) - (right[at] as number);
}

/** Names have no octets and sort last, together with IPv6 addresses that have a zone. */
function rank(octets: readonly number[]): number {
  return octets.length || Number.MAX_SAFE_INTEGER;
}
