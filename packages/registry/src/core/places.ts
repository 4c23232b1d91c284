/** V27: where to connect to a node or an instance, whose address is any text. */
import { type Address, placeIn } from "@caucus/base";
import type { ServiceEntry } from "./service-view.ts";

/** Undefined if the address has no host that others can reach. */
export function hostIn(address: string): string | undefined {
  return placeIn(address)?.host || undefined;
}

/** Where to connect to an instance. Its own port counts before one in its address. */
export function placeOf({ instance, node }: ServiceEntry): Address | undefined {
  const own = placeIn(instance.address);
  const host = own && (own.host || hostIn(node.address));
  return own && host ? { host, port: instance.port || own.port } : undefined;
}
