/** `[::]` means all addresses of a machine. Where the system has no IPv6, that is `0.0.0.0`. */
import { formatAddress, parseAddress } from "@caucus/base";
import type { NodeFlags } from "../options/node-schema.ts";
import { whyNotListen } from "./port-check.ts";

const LISTENING = ["listen", "apiAddr", "rpcAddr", "gossipAddr", "healthAddr"] as const;
const NO_IPV6 = ["EAFNOSUPPORT", "EPROTONOSUPPORT", "EADDRNOTAVAIL"];

/** Returns the flags with addresses on which this system can listen. */
export async function withAnyAddress(given: NodeFlags): Promise<NodeFlags> {
  const flags = { ...given };
  for (const field of LISTENING) {
    const address = given[field] ?? "";
    const { host, port = 0 } = parseAddress(address) ?? {};
    if (host !== "::") continue;
    const code = await whyNotListen({ address, protocol: "udp" });
    if (NO_IPV6.includes(code ?? "")) flags[field] = formatAddress({ host: "0.0.0.0", port });
  }
  return flags;
}
