/** V27: the address of a service is any text, such as a URL. What needs a host looks for one in it. */
import type { Address } from "./address.ts";
import { parseIp } from "./ip-address.ts";

const HOST_NAME = /^[\w-]{1,63}(\.[\w-]{1,63})*\.?$/;
/** Captures an IPv6 address in brackets, or else another host, and then the port. */
const AUTHORITY =
  /^(?:[a-z][\w+.-]*:\/\/(?:[^/?#]*@)?)?(?:\[([^\]]*)\]|([^:/?#]*))(?::(\d{1,5}))?(?:[/?#]|$)/i;

/** Log entries are judged by this, so it can change only with the state level. */
export function isHost(text: string): boolean {
  return parseIp(text)?.some((octet) => octet > 0) ?? (text.length < 254 && HOST_NAME.test(text));
}

/** The host is empty for one that stands for all interfaces, and the port is 0 if the text has none. */
export function placeIn(text: string): Address | undefined {
  if (text === "" || isHost(text)) return { host: text, port: 0 };
  const [, ipv6, name = "", digits = "0"] = AUTHORITY.exec(text.trim()) ?? [];
  const [host, port] = [ipv6 ?? name, Number(digits)];
  if (port > 65_535) return undefined;
  if (isHost(host)) return { host, port };
  return parseIp(host) === undefined ? undefined : { host: "", port };
}

/** Says where an instance with this address is left out. Undefined if it is served everywhere. */
export function whyUnserved(id: string, address: string): string | undefined {
  const host = placeIn(address)?.host;
  const named = `the address ${JSON.stringify(address)} of ${id}`;
  if (host === undefined)
    return `${named} is not one host, so DNS and the list for Prometheus leave that instance out; register it with one IP address or host name`;
  if (!/^[\d.]+$/.test(host) || parseIp(host) !== undefined) return undefined;
  return `${named} is no valid IP address, so DNS serves it as a host name that nobody can resolve; register it again`;
}
