import type { NumberOptions } from "@caucus/base";

export interface DnsLimits {
  /** For how long resolvers may keep an answer. */
  readonly ttlSeconds: number;
  /** By how much the answers over UDP to one network may exceed its queries. Loopback has no limit. */
  readonly udpBytesPerSecond: number;
}

export const DNS_OPTIONS: NumberOptions<DnsLimits> = {
  ttlSeconds: { default: 0, min: 0, max: 86_400 },
  udpBytesPerSecond: { default: 65_536, min: 0, max: 1_000_000_000 },
};

export const DNS_DOMAIN = "consul";

/** Leaves room for the longest name of a node. */
export function isDomain(text: string): boolean {
  return text.length <= 100 && /^([a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}$/.test(text);
}
