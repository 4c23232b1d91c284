/** Replaces the interfaces and networks in a node's options by the addresses that this machine has there. */
import {
  CaucusError,
  formatAddress,
  isLoopback,
  parseNetwork,
  parseNetworkAddress,
} from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import { ExitError, optionName } from "@caucus/cli-base";
import { type InterfaceAddress, interfaceAddresses, isInterface } from "@caucus/cli-base/process";
import { givenOfType } from "./node-schema.ts";

export interface Machine {
  readonly isInterface: typeof isInterface;
  readonly interfaceAddresses: typeof interfaceAddresses;
  readonly resolveHost: (host: string) => Promise<readonly string[]>;
}

const THIS_MACHINE: Machine = { isInterface, interfaceAddresses, resolveHost };

/** Others dial these, so their names need not lead to this machine. */
const ADVERTISED = ["publicAddr", "etcdPublicAddr"];

/** Every interface has such an address, which no other network can reach. */
const LINK_LOCAL = /^fe[89ab].:/;

/**
 * Rejects with ExitError `addressInUse` if no address matches, since one may come later, and with
 * CaucusError `invalid_argument` if several do.
 */
export async function withOwnAddresses<Flags extends { readonly publicAddr?: string | undefined }>(
  flags: Flags,
  machine: Machine = THIS_MACHINE,
): Promise<Flags> {
  const given = givenOfType(flags, "address");
  if (flags.publicAddr !== undefined) given.push(["publicAddr", flags.publicAddr]);
  const replaced: Record<string, string> = {};
  for (const [field, text] of given) {
    const all = await Array.fromAsync(text.split(","), async (one) => {
      const address = parseNetworkAddress(one);
      const ip = await ipOf(address?.host ?? one.replace(/^\[(.*)\]$/, "$1"), field, machine);
      if (ip === undefined) return one;
      return address ? formatAddress({ ...address, host: ip }) : ip;
    });
    replaced[field] = [...new Set(all)].join();
  }
  return { ...flags, ...replaced };
}

/** Undefined for a host that is neither a network nor an interface. */
async function ipOf(host: string, field: string, machine: Machine): Promise<string | undefined> {
  const network = parseNetwork(host);
  if (network === undefined && !(/^[\w.-]+$/.test(host) && machine.isInterface(host)))
    return undefined;
  const all = listed(machine);
  if (network === undefined) {
    // A host name that works wins. One that a wildcard in DNS gives to another machine does not.
    const [named] = await machine.resolveHost(host).catch(() => []);
    const isOwn = (ip: string): boolean =>
      isLoopback(ip) || (all?.some((a) => a.ip === ip) ?? true);
    if (named !== undefined && (ADVERTISED.includes(field) || isOwn(named))) return undefined;
  }
  const found = (all ?? []).filter(({ ip, name }) => network?.has(ip) ?? name === host);
  const ipv4 = found.filter(({ ip }) => !ip.includes(":"));
  const matches = ipv4.length > 0 ? ipv4 : found;
  const [first] = matches;
  const subject = `--${optionName(field)}: the ${network ? "network" : "interface"} ${host}`;
  if (first === undefined) {
    const cause = network ? "matches no address" : "is down, or has no address";
    throw new ExitError("addressInUse", `${subject} ${cause}; ${machineText(machine)}`);
  }
  if (matches.every(({ ip }) => ip === first.ip)) return first.ip;
  const message = `${subject} matches several addresses: ${listText(matches)}; name a network that has only one of them`;
  throw new CaucusError("invalid_argument", message);
}

/** Says which addresses this machine has, for the end of an error message. */
export function machineText(machine: Machine = THIS_MACHINE): string {
  const all = listed(machine);
  return all === undefined
    ? "the addresses of this machine can't be listed: under systemd, add AF_NETLINK to RestrictAddressFamilies"
    : `this machine has ${listText(all) || "none"}`;
}

function listed(machine: Machine): InterfaceAddress[] | undefined {
  try {
    return machine.interfaceAddresses().filter(({ ip }) => !LINK_LOCAL.test(ip));
  } catch {
    return undefined;
  }
}

function listText(addresses: readonly InterfaceAddress[]): string {
  return addresses.map(({ ip, name }) => `${ip} (${name})`).join(", ");
}
