import { CaucusError } from "@caucus/base";
import {
  type AnySchema,
  type FlagsOf,
  flagsOfTable,
  valuesOfTable,
  withRules,
} from "@caucus/cli-base";
import type { DnsOptions } from "@caucus/dns";
import { DNS_DOMAIN, DNS_OPTIONS, isDomain } from "@caucus/dns/defaults";

export interface DnsSettings extends DnsOptions {
  /** The token of Consul with which DNS answers. Without a file, it is the anonymous one. */
  readonly token?: { readonly file: string | undefined } | undefined;
}

export const DNS_SCHEMA = {
  dnsAddr: {
    type: "address",
    takesSeveral: true,
    defaultText: "none",
    doc: "The addresses on which this node serves DNS queries about services and nodes, by UDP and TCP.",
  },
  ...withRules(
    { requires: ["dnsAddr"] },
    {
      dnsDomain: {
        type: "text",
        placeholder: "DOMAIN",
        default: DNS_DOMAIN,
        doc: "The DNS domain of services and nodes, as in web.service.consul.",
      },
      dnsRole: {
        type: "text",
        placeholder: "ROLE",
        defaultText: "none",
        doc: "DNS queries carry no credential, so DNS serves what this role may discover. With a secret, --dns-addr needs this option, --dns-token-file or --dns-anonymous.",
      },
      dnsTokenFile: {
        type: "path",
        placeholder: "FILE",
        defaultText: "none",
        excludes: ["dnsRole"],
        doc: "A file with a Consul token, read again every few seconds. DNS serves what that token may read.",
      },
      dnsAnonymous: {
        type: "flag",
        default: false,
        excludes: ["dnsRole", "dnsTokenFile"],
        doc: "DNS serves what Consul's anonymous token may read.",
      },
      dnsOnlyPassing: {
        type: "flag",
        default: false,
        doc: "DNS leaves out instances with a warning too, like Consul with only_passing.",
      },
      ...flagsOfTable(DNS_OPTIONS, "dns"),
    },
  ),
} as const satisfies AnySchema;

export type DnsFlags = FlagsOf<typeof DNS_SCHEMA>;

/** Undefined without `--dns-addr`. Throws CaucusError `invalid_argument`. */
export function dnsSettings(flags: DnsFlags): DnsSettings | undefined {
  if (flags.dnsAddr === undefined) return undefined;
  const domain = flags.dnsDomain.toLowerCase().replace(/^\.|\.$/g, "");
  if (!isDomain(domain)) {
    const message = `--dns-domain must be a name like consul or sd.example, of at most 100 characters, not ${JSON.stringify(flags.dnsDomain)}`;
    throw new CaucusError("invalid_argument", message);
  }
  const { dnsAnonymous: isAnonymous, dnsRole: role, dnsTokenFile: file } = flags;
  const token = isAnonymous || file !== undefined ? { file } : undefined;
  const isOnlyPassing = (): boolean => flags.dnsOnlyPassing;
  return { ...valuesOfTable(DNS_OPTIONS, flags, "dns"), domain, role, token, isOnlyPassing };
}
