/** V8: the addresses to which checks may connect. */
import { CaucusError, isInNetwork, prefixBits } from "@caucus/base";

/** Returns why no check may connect to an IP address, or undefined if one may. */
export type AddressRule = (ip: string) => string | undefined;

/** IPv4 addresses that are mapped, compatible, or translated by NAT64 begin like this. */
const WRAPPERS: readonly string[] = ["::ffff:0:0/96", "::/96", "64:ff9b::/96"].map(prefixOf);
const MAPPED: string = prefixOf("::ffff:0:0/96");

const GUARDED: readonly string[] = [
  "169.254.0.0/16",
  "fe80::/10",
  // These clouds have a metadata service that is not link-local.
  "100.100.100.200", // Alibaba
  "168.63.129.16", // Azure
  "192.0.0.192", // Oracle
  "fd00:c1::a9fe:a9fe", // Oracle
  "fd00:ec2::/32", // Amazon
  "fd20:ce::254", // Google
  "fd00:42::42", // Scaleway
  "fd00:a9fe:a9fe::1", // Linode
].map(prefixOf);

/**
 * Without `networks`, all addresses but the guarded ones are allowed.
 * @throws CaucusError `invalid_argument` for a malformed network
 */
export function addressRule(networks: readonly string[], allowsLinkLocal: boolean): AddressRule {
  const allowed = networks.map(prefixOf);
  return (ip) => {
    const bits = prefixOf(ip.replace(/%.*/, ""));
    const inner = isIn(WRAPPERS, bits) ? MAPPED + bits.slice(MAPPED.length) : bits;
    if (!allowsLinkLocal && isIn(GUARDED, inner)) {
      return `${ip} is link-local or a cloud's metadata service; checks go there only with --check-link-local`;
    }
    if (allowed.length === 0 || allowed.some((each) => isInNetwork(each, bits))) return undefined;
    return `${ip} is outside of this node's --check-networks`;
  };
}

function isIn(prefixes: readonly string[], bits: string): boolean {
  return prefixes.some((prefix) => bits.startsWith(prefix));
}

/** The bits that the addresses of a network share. IPv4 counts as mapped into IPv6. */
function prefixOf(network: string): string {
  const [, ip = "", length] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(network) ?? [];
  const bits = prefixBits(ip, length === undefined ? undefined : Number(length));
  if (bits === undefined) {
    const message = `--check-networks must be IP addresses or networks such as 10.0.0.0/8, not ${JSON.stringify(network)}`;
    throw new CaucusError("invalid_argument", message);
  }
  return bits;
}
