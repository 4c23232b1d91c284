/** V27: an address is any text, such as a URL. What needs a host looks for one in it. */
import { type Address, parseIp } from "@caucus/base";
import { isHost } from "@caucus/kv/internal";
import type { Registration } from "@caucus/kv/registry";
import type { ServiceEntry } from "./service-view.ts";

/** Captures an IPv6 address in brackets, or else another host, and then the port. */
const AUTHORITY =
  /^(?:[a-z][\w+.-]*:\/\/(?:[^/?#]*@)?)?(?:\[([^\]]*)\]|([^:/?#]*))(?::(\d{1,5}))?(?:[/?#]|$)/i;

/** The host is empty for one that stands for all interfaces, and the port is 0 if the text has none. */
function placeIn(text: string): Address | undefined {
  if (text === "" || isHost(text)) return { host: text, port: 0 };
  const [, ipv6, name = "", digits = "0"] = AUTHORITY.exec(text.trim()) ?? [];
  const [host, port] = [ipv6 ?? name, Number(digits)];
  if (port > 65_535) return undefined;
  if (isHost(host)) return { host, port };
  return parseIp(host) === undefined ? undefined : { host: "", port };
}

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
