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
  const hostBits = 8 * (parseIp(base)?.length ?? Number.NaN) - Number(length);
  if (!(hostBits >= 0)) return undefined;
  const prefix = bitsOf(base)?.slice(0, 128 - hostBits) ?? "";
  return {
    has(ip) {
      const bits = bitsOf(ip.replace(/%.*/, ""));
      return (
        bits?.startsWith(prefix) === true && bits.startsWith(MAPPED) === prefix.startsWith(MAPPED)
      );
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

function bitsOf(ip: string): string | undefined {
  const bits = parseIp(ip)?.map((octet) => octet.toString(2).padStart(8, "0"));
  return bits?.join("").padStart(128, MAPPED);
}
