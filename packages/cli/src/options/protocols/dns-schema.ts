import { CaucusError } from "@caucus/base";
import type { DnsOptions } from "@caucus/dns";
import { DNS_DOMAIN, DNS_OPTIONS, isDomain } from "@caucus/dns/defaults";
import { declared, type OptionSchema, optionName } from "../../framework/command/option-schema.ts";

/** The flags of `caucus node` for DNS. */
export interface DnsFlags {
  readonly dnsAddr: string | undefined;
  readonly dnsDomain: string;
  readonly dnsRole: string | undefined;
  readonly dnsTtlSeconds: number;
  readonly dnsUdpBytesPerSecond: number;
}

export const DNS_SCHEMA: OptionSchema<DnsFlags> = {
  dnsAddr: {
    type: "address",
    defaultText: "none",
    doc: "The address on which this node answers DNS queries about services and nodes, by UDP and TCP.",
  },
  dnsDomain: {
    type: "text",
    placeholder: "DOMAIN",
    default: DNS_DOMAIN,
    doc: "The end of those names, as in web.service.consul.",
  },
  dnsRole: {
    type: "text",
    placeholder: "ROLE",
    defaultText: "none",
    doc: "DNS has no credentials, so it shows what this role may discover. A node with a secret needs it for --dns-addr.",
  },
  dnsTtlSeconds: declared(DNS_OPTIONS.ttlSeconds, "For how long resolvers may keep an answer."),
  dnsUdpBytesPerSecond: declared(
    DNS_OPTIONS.udpBytesPerSecond,
    "By how much the answers over UDP to one network may exceed its queries. Beyond that, its clients are sent to TCP. Loopback has no limit.",
  ),
};

/** Undefined without `--dns-addr`. Throws CaucusError `invalid_argument`. */
export function dnsSettings(flags: DnsFlags): DnsOptions | undefined {
  if (flags.dnsAddr === undefined) {
    const given = Object.entries(DNS_SCHEMA).find(
      ([field, option]) =>
        flags[field as keyof DnsFlags] !== ("default" in option ? option.default : undefined),
    );
    if (given === undefined) return undefined;
    throw new CaucusError(
      "invalid_argument",
      `--${optionName(given[0])} has no effect without --dns-addr`,
    );
  }
  const domain = flags.dnsDomain.toLowerCase().replace(/^\.|\.$/g, "");
  if (!isDomain(domain)) {
    const message = `--dns-domain must be a name like consul or sd.example, of at most 100 characters, not ${JSON.stringify(flags.dnsDomain)}`;
    throw new CaucusError("invalid_argument", message);
  }
  const {
    dnsRole: role,
    dnsTtlSeconds: ttlSeconds,
    dnsUdpBytesPerSecond: udpBytesPerSecond,
  } = flags;
  return { domain, role, ttlSeconds, udpBytesPerSecond };
}
