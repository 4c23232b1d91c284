/** The network interfaces of this machine, and their addresses. */
import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { formatIp } from "@caucus/base";
import { hasKoffi, loadKoffi } from "./libc.ts";

export interface InterfaceAddress {
  readonly name: string;
  readonly ip: string;
}

/** The first fields of the C library's `struct ifaddrs`. */
interface Entry {
  readonly next: unknown;
  readonly name: string;
  readonly flags: number;
  readonly address: unknown;
}

const IFF_UP = 1;
/** For AF_INET and AF_INET6, where a `struct sockaddr` has its IP address, and how long that is. */
const IP_FIELDS: Readonly<Record<number, readonly [number, number]>> = { 2: [4, 4], 10: [8, 16] };

/** On Linux, also true while the interface is down or has no address, and where listing is forbidden. */
export function isInterface(name: string): boolean {
  return process.platform === "linux"
    ? existsSync(`/proc/sys/net/ipv4/conf/${name}`)
    : Object.hasOwn(networkInterfaces(), name);
}

/** Those of the interfaces that are up. Throws where the system forbids asking. */
export function interfaceAddresses(): InterfaceAddress[] {
  if (process.platform === "linux" && hasKoffi()) return askLibc();
  return Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
    all.map(({ address }) => ({ name, ip: address })),
  );
}

/** Node.js leaves out interfaces without a carrier, such as a bridge before its first container starts. */
function askLibc(): InterfaceAddress[] {
  const { decode, load, struct } = loadKoffi();
  const libc = load(null);
  const type = struct({ next: "void *", name: "str", flags: "uint", address: "void *" });
  const list: unknown[] = [null];
  if (libc.func("int getifaddrs(_Out_ void **)")(list) !== 0) throw new Error("getifaddrs failed");
  const found: InterfaceAddress[] = [];
  for (let [at] = list; at !== null;) {
    const { address, flags, name, next } = decode(at, 0, type) as Entry;
    const family = address === null ? 0 : (decode(address, 0, "uint16") as number);
    const [offset, length] = IP_FIELDS[family] ?? [];
    if (offset !== undefined && flags & IFF_UP)
      found.push({ name, ip: formatIp(decode(address, offset, "uint8", length) as Uint8Array) });
    at = next;
  }
  libc.func("void freeifaddrs(void *)")(list[0]);
  return found;
}
