/**
 * V31: the one list of Consul's settings that change what its clients get. A node compares its files
 * with it, and the import a running Consul. A setting that is not listed here only tunes Consul itself.
 */
import { durationMs } from "../calls/duration.ts";

/** What a node does by its own options. */
export interface OwnSettings {
  readonly datacenter?: string | undefined;
  readonly nodeName?: string | undefined;
  readonly address?: string | undefined;
  readonly nodeMeta?: readonly (readonly [string, string])[] | undefined;
  readonly dnsDomain?: string | undefined;
  readonly dnsTtlSeconds?: number | undefined;
  readonly leavesOnStop?: boolean | undefined;
  readonly hasSecret?: boolean | undefined;
  readonly hasDefaultToken?: boolean | undefined;
  readonly hasDnsToken?: boolean | undefined;
  readonly demandsCertificates?: boolean | undefined;
  readonly allowsScripts?: boolean | undefined;
}

/** A setting by which Consul would answer otherwise than Caucus. It never has a value, which may be a secret. */
export interface SettingDifference {
  /** As a file spells it, such as `dns_config.a_record_limit`. */
  readonly setting: string;
  /** What Caucus does instead, or the option that makes it do the same. */
  readonly here: string;
  /** Whether Consul refuses requests by it. */
  readonly isGuard: boolean;
}

interface Setting {
  readonly name: string;
  /** Its path in the `DebugConfig` of `agent/self`, or several for different versions. */
  readonly fields?: string;
  readonly differs: (value: unknown, own: OwnSettings) => boolean;
  readonly here: string;
  readonly isGuard?: true;
  /** A node follows it if it is in `--consul-config-dir`. */
  readonly isFollowed?: true;
}

/** Consul's default for `dns_config.max_stale` is ten years. */
const NO_LIMIT_MS = 87_600 * 3_600_000;
const VALUE_BYTES_MAX = 1.5 * 2 ** 20;

const isOn = (value: unknown): boolean => value === true;
const valuesOf = (value: unknown): unknown[] =>
  typeof value === "object" && value !== null ? Object.values(value) : value ? [value] : [];
const isSet = (value: unknown): boolean => valuesOf(value).length > 0;
const isOtherName = (value: unknown, own: string | undefined): boolean =>
  isSet(value) && `${value}`.toLowerCase().replace(/\.$/, "") !== own?.toLowerCase();
const isOtherTtl = (value: unknown, { dnsTtlSeconds = 0 }: OwnSettings): boolean =>
  valuesOf(value).some((each) => msIn(each) !== dnsTtlSeconds * 1_000);
const verifying = (name: string): Setting => ({
  name,
  differs: (value, own) => isOn(value) && !own.demandsCertificates,
  here: "a client needs a certificate only with --client-cert-auth",
  isGuard: true,
});

const SETTINGS: readonly Setting[] = [
  {
    name: "dns_config.only_passing",
    fields: "DNSOnlyPassing",
    differs: isOn,
    here: "DNS leaves out warning instances only with --dns-only-passing, or with that setting in --consul-config-dir",
    isFollowed: true,
  },
  {
    name: "discovery_max_stale",
    fields: "DiscoveryMaxStale",
    differs: (value) => msIn(value) > 0,
    here: "a node that is cut off serves default reads only with --consul-discovery-max-stale-ms, or with that setting in --consul-config-dir",
    isFollowed: true,
  },
  {
    name: "datacenter",
    differs: (value, own) => isOtherName(value, own.datacenter),
    here: "the datacenter has another name, unless you give it to --datacenter",
  },
  {
    name: "node_name",
    differs: (value, own) => isOtherName(value, own.nodeName),
    here: "the node has another name, unless you give it to --node-name",
  },
  {
    name: "advertise_addr",
    // A template names an interface, whose address only Consul can work out.
    differs: (value, own) => !`${value}`.includes("{{") && isOtherName(value, own.address),
    here: "the node has another address, unless you give it to --public-addr",
  },
  {
    name: "node_meta",
    fields: "NodeMeta",
    differs: (value, { nodeMeta = [] }) =>
      Object.entries(Object(value)).some(([key, text]) => new Map(nodeMeta).get(key) !== text),
    here: "the node has only the metadata in --node-meta",
  },
  ...["tagged_addresses", "advertise_addr_wan"].map((name) => ({
    name,
    differs: isSet,
    here: "a node has one address, which is also its lan and wan address",
  })),
  {
    name: "leave_on_terminate",
    differs: (value, own) => isOn(value) && !own.leavesOnStop,
    here: "the services of a stopped node stay for a while, unless it has --leave-on-stop",
  },
  {
    name: "domain",
    fields: "DNSDomain",
    differs: (value, { dnsDomain = "consul" }) => isOtherName(value, dnsDomain),
    here: "DNS serves another domain, unless you give it to --dns-domain",
  },
  { name: "alt_domain", fields: "DNSAltDomain", differs: isSet, here: "DNS serves one domain" },
  {
    name: "recursors",
    fields: "DNSRecursors",
    differs: isSet,
    here: "DNS refuses other domains, so let a resolver forward only Consul's",
  },
  {
    name: "dns_config.allow_stale",
    fields: "DNSAllowStale",
    differs: (value) => value === false,
    here: "DNS goes on while its node is cut off",
  },
  {
    name: "dns_config.max_stale",
    fields: "DNSMaxStale",
    differs: (value) => msIn(value) < NO_LIMIT_MS,
    here: "DNS goes on for as long as its node is cut off",
  },
  {
    name: "dns_config.node_ttl",
    fields: "DNSNodeTTL",
    differs: isOtherTtl,
    here: "all records have the TTL of --dns-ttl-seconds",
  },
  {
    name: "dns_config.service_ttl",
    fields: "DNSServiceTTL",
    differs: isOtherTtl,
    here: "all records have the TTL of --dns-ttl-seconds",
  },
  {
    name: "dns_config.a_record_limit",
    fields: "DNSARecordLimit",
    differs: isSet,
    here: "DNS returns as many records as fit",
  },
  {
    name: "enable_local_script_checks",
    fields: "EnableLocalScriptChecks",
    differs: (value, own) => isOn(value) && !own.allowsScripts,
    here: "a node runs the script checks in its files only with --local-script-checks",
  },
  {
    name: "enable_script_checks",
    fields: "EnableRemoteScriptChecks",
    differs: isOn,
    here: "the API refuses script checks, and a node runs those in its files only with --local-script-checks",
  },
  { name: "watches", fields: "Watches", differs: isSet, here: "no handler is ever run" },
  { name: "connect.enabled", differs: isOn, here: "there is no service mesh" },
  {
    name: "config_entries.bootstrap",
    fields: "ConfigEntryBootstrap",
    differs: isSet,
    here: "there are no config entries",
  },
  {
    name: "enable_agent_tls_for_checks",
    fields: "EnableAgentTLSForChecks TLS.EnableAgentTLSForChecks",
    differs: isOn,
    here: "checks show no certificate, and trust only the system's CAs",
  },
  {
    name: "discard_check_output",
    fields: "DiscardCheckOutput",
    differs: isOn,
    here: "the output of checks is stored and shown",
  },
  {
    name: "http_config.response_headers",
    fields: "HTTPResponseHeaders",
    differs: isSet,
    here: "no headers are added, except by --cors-origins",
  },
  {
    name: "http_config.use_cache",
    fields: "HTTPUseCache",
    differs: (value) => value === false,
    here: "a cached read goes on while its node is cut off",
  },
  {
    name: "session_ttl_min",
    fields: "SessionTTLMin",
    differs: (value) => msIn(value) > 0 && msIn(value) < 10_000,
    here: "the TTL of a session is at least 10s",
  },
  {
    name: "limits.kv_max_value_size",
    fields: "KVMaxValueSize",
    differs: (value) => Number(value) > VALUE_BYTES_MAX,
    here: "a value has at most 1.5 MiB",
  },
  {
    name: "http_config.allow_write_http_from",
    fields: "AllowWriteHTTPFrom",
    differs: isSet,
    here: "a token may write from any address",
    isGuard: true,
  },
  {
    name: "http_config.block_endpoints",
    fields: "HTTPBlockEndpoints",
    differs: isSet,
    here: "only rights decide who may use a route",
    isGuard: true,
  },
  ...["verify_incoming", "verify_incoming_https"].map(verifying),
  ...["tls.defaults.verify_incoming", "tls.https.verify_incoming"].map(verifying),
  {
    name: "acl.enabled",
    differs: (value, own) => isOn(value) && !own.hasSecret,
    here: "ACLs count only with --secret-file",
    isGuard: true,
  },
  {
    name: "acl.default_policy",
    fields: "ACLDefaultPolicy ACLResolverSettings.ACLDefaultPolicy",
    differs: (value, own) => value === "allow" && own.hasSecret === true,
    here: "a token may do only what its rules allow, so give those to the anonymous token and to all others",
  },
  {
    name: "acl.enable_key_list_policy",
    fields: "ACLEnableKeyListPolicy",
    differs: (value, own) => isOn(value) && own.hasSecret === true,
    here: "a token may list the keys that it may read",
    isGuard: true,
  },
  {
    name: "acl.down_policy",
    fields: "ACLDownPolicy ACLResolverSettings.ACLDownPolicy",
    differs: (value, own) => value === "deny" && own.hasSecret === true,
    here: "a node that is cut off goes on with stale reads and DNS, by the rights that it knows",
    isGuard: true,
  },
  {
    name: "acl.tokens.default",
    differs: (value, own) => isSet(value) && own.hasSecret === true && !own.hasDefaultToken,
    here: "a client without a token is anonymous, unless an agent has --consul-default-token-file",
  },
  {
    name: "acl.tokens.dns",
    differs: (value, own) => isSet(value) && own.hasSecret === true && !own.hasDnsToken,
    here: "DNS goes by a token only with --dns-token-file",
  },
];

/** `settings` are those of all files of a node, merged, with their names in lower case. */
export function differencesOfFiles(settings: object, own: OwnSettings): SettingDifference[] {
  return SETTINGS.filter(({ isFollowed }) => !isFollowed).flatMap((setting) =>
    judged(setting, valueAt(settings, setting.name), own),
  );
}

/** `config` is the `DebugConfig` of `agent/self`. What belongs to one machine, and what it hides, is left out. */
export function differencesOfConsul(config: object, own: OwnSettings): SettingDifference[] {
  return SETTINGS.flatMap((setting) => {
    const values = (setting.fields?.split(" ") ?? []).map((path) => valueAt(config, path));
    return judged(
      setting,
      values.find((value) => value !== undefined),
      own,
    );
  });
}

function judged(setting: Setting, value: unknown, own: OwnSettings): SettingDifference[] {
  if (value === undefined || value === null || !setting.differs(value, own)) return [];
  return [{ setting: setting.name, here: setting.here, isGuard: setting.isGuard === true }];
}

export function valueAt(settings: object, path: string): unknown {
  return path.split(".").reduce<unknown>((parent, name) => Object(parent)[name], settings);
}

/** NaN for anything but a duration. */
export function msIn(value: unknown): number {
  try {
    return durationMs("a setting", value);
  } catch {
    return Number.NaN;
  }
}
