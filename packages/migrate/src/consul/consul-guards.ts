/** Each reason for which Consul refuses a client becomes an option, a difference, or something that is not known. */
import { isObject } from "@caucus/cli-base/internal";
import { type Guards, type MemberOption, SECRET_OPTION } from "../member-options.ts";
import type { Fields } from "./consul-reader.ts";

export interface ConsulGuards extends Guards {
  /** Whether the copy must not start without a secret. */
  readonly isGuarded: boolean;
}

const OF_SERVER: MemberOption = {
  flags: "--tls-cert-file SERVER.crt --tls-key-file SERVER.key",
  legend:
    "SERVER.crt and SERVER.key are Consul's cert_file and key_file for HTTPS on that machine.",
};
const OF_CLIENTS: MemberOption = {
  flags: "--client-ca-file CLIENT-CA.crt --client-cert-auth",
  legend:
    "CLIENT-CA.crt is Consul's ca_file for HTTPS, or all files of its ca_path in one. An agent that serves HTTPS needs these options too.",
};

/** Lists in Consul's settings that refuse requests, and that Caucus does not have. */
const RESTRICTIONS = [
  ["AllowWriteHTTPFrom", "allow_write_http_from", "a token may write from any address"],
  ["HTTPBlockEndpoints", "block_endpoints", "only rights decide who may use a route"],
] as const;

/** `self` is the answer to `agent/self`, whose `DebugConfig` may change with any version. */
export function consulGuards(self: unknown, hasAcls: boolean): ConsulGuards {
  const config = fieldsAt(self, "DebugConfig");
  const hasTls = listAt(config, "HTTPSAddrs")?.length !== 0;
  const verifies = hasTls && verifiesHttps(config);
  const demands = verifies !== false;
  const differences: string[] = [];
  const unknown: string[] = [];
  for (const [field, setting, here] of RESTRICTIONS) {
    const list = listAt(config, field);
    if (list === undefined) unknown.push(`whether Consul has ${setting}. Here ${here}`);
    else if (list.length > 0)
      differences.push(`Consul has ${setting} (${list.join(", ")}). Here ${here}`);
  }
  const isGuarded = hasAcls || demands || differences.length > 0;
  const hasSecret = isGuarded || hasTls;
  const plain = listAt(config, "HTTPAddrs") ?? [];
  if (hasSecret && plain.length > 0)
    differences.push(
      `Consul serves plain HTTP at ${plain.join(", ")}. Here only agents do, on loopback, and they ask for no certificate there`,
    );
  if (plain.some((address) => `${address}`.startsWith("unix:")))
    differences.push(
      "Caucus has no Unix socket, and every user of a machine can reach its loopback",
    );
  if (hasSecret && !hasAcls)
    differences.push(
      "Consul has no ACLs. Here a client without a token has the anonymous one, which may do nothing until you give it a policy",
    );
  if (verifies === undefined)
    unknown.push(
      "whether Consul has verify_incoming for HTTPS. Only if not, leave out --client-ca-file and --client-cert-auth",
    );
  if (hasAcls)
    unknown.push(
      "which token Consul's DNS has. Give --dns-token-file its acl.tokens.dns, or else its acl.tokens.default; if it has neither, give --dns-anonymous",
    );
  if (hasTls)
    unknown.push(
      "whether tls_min_version or tls_cipher_suites keep a client out. Caucus takes TLS 1.3, and 1.2 with ECDHE and AEAD",
    );
  unknown.push(
    "whether other agents of Consul have stricter settings, or a firewall or proxy guards them",
  );
  const options = [
    hasSecret ? SECRET_OPTION : [],
    hasTls ? OF_SERVER : [],
    demands ? OF_CLIENTS : [],
  ].flat();
  return {
    isGuarded,
    options,
    differences: [...differences, ...(hasAcls ? ofAcls(config) : [])],
    unknown,
  };
}

/** Newer versions have a `VerifyIncoming` for each protocol, and that of RPC does not concern clients. */
function verifiesHttps(config: Fields): boolean | undefined {
  const told = [
    fieldsAt(config["TLS"], "HTTPS")["VerifyIncoming"],
    config["VerifyIncoming"],
    config["VerifyIncomingHTTPS"],
  ].filter((value) => typeof value === "boolean");
  return told.length === 0 ? undefined : told.includes(true);
}

function ofAcls(config: Fields): readonly string[] {
  const settings = { ...config, ...fieldsAt(config, "ACLResolverSettings") };
  return [
    settings["ACLDefaultPolicy"] === "allow" &&
      "Consul has the default policy allow. Here a token may do only what its rules allow, so give those to the anonymous token and to all others",
    settings["ACLEnableKeyListPolicy"] === true &&
      "Consul has enable_key_list_policy. Here a token may list the keys that it may read",
    settings["ACLDownPolicy"] === "deny" &&
      "Consul has the down policy deny. Here a node that is cut off goes on with discovery, by the rights that it knows",
  ].filter((line) => line !== false);
}

function fieldsAt(parent: unknown, name: string): Fields {
  return isObject(parent) && isObject(parent[name]) ? parent[name] : {};
}

function listAt(config: Fields, name: string): readonly unknown[] | undefined {
  return Array.isArray(config[name]) ? config[name] : undefined;
}
