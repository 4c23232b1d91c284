/** V27: where to connect to a node or an instance, whose address is any text. */
import { type Address, placeIn } from "@caucus/base";
import type { Registration } from "@caucus/kv";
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

/** With `host:port` taken apart, so that it needs no state level 13. Undefined if that would lose something. */
export function withHostAsAddress(registration: Registration): Registration | undefined {
  const { address, port } = registration;
  const place = /[/?#]/.test(address) ? undefined : placeIn(address);
  if (place === undefined || place.host === address) return undefined;
  if (port !== 0 && place.port !== 0 && port !== place.port) return undefined;
  return { ...registration, address: place.host, port: port || place.port };
}
