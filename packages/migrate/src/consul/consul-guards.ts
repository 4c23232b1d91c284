/** Each reason for which Consul refuses a client becomes an option, a difference, or something that is not known. */
import { isObject } from "@caucus/cli-base";
import { differencesOfConsul } from "@caucus/consul";
import { type Guards, type MemberOption, SECRET_OPTION } from "../member-options.ts";
import type { Fields } from "./consul-reader.ts";

export interface ConsulGuards extends Guards {
  /** Whether the copy must not start without a secret. */
  readonly isGuarded: boolean;
  /** The settings without which somebody is locked out. */
  readonly lost: readonly string[];
  /** The commands that let clients in again, each under what it does. */
  readonly remedies: readonly string[];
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

const FOR_ANONYMOUS = [
  "Then, with an admin token, let clients without a token use keys, services and sessions as before:",
  `  consul acl policy create -name anybody -rules '${["key", "node", "service", "session", "agent"].map((word) => `${word}_prefix "" { policy = "write" }`).join(" ")}' &&`,
  "    consul acl token update -id 00000000-0000-0000-0000-000000000002 -policy-name anybody",
];

/** Without a policy of their own, all clients that it serves would be locked out. */
const DEFAULT_POLICY = "acl.default_policy";

/** `self` is the answer to `agent/self`, whose `DebugConfig` may change with any version. */
export function consulGuards(self: unknown, hasAcls: boolean): ConsulGuards {
  const config = fieldsAt(self, "DebugConfig");
  const hasTls = listAt(config, "HTTPSAddrs")?.length !== 0;
  const verifies = hasTls && verifiesHttps(config);
  const demands = verifies !== false;
  const settings = differencesOfConsul(config, { hasSecret: hasAcls });
  const named = (isLost: boolean): string[] =>
    settings
      .filter(({ setting }) => (setting === DEFAULT_POLICY) === isLost)
      .map(({ here, setting }) => `Consul has ${setting}. Here ${here}`);
  const differences = named(false);
  const unknown: string[] = [];
  if (["AllowWriteHTTPFrom", "HTTPBlockEndpoints"].some((field) => !listAt(config, field)))
    unknown.push("whether Consul has allow_write_http_from or block_endpoints, which Caucus lacks");
  const isGuarded = hasAcls || demands || settings.some(({ isGuard }) => isGuard);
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
      "whether tls_min_version or tls_cipher_suites keep a client out. Caucus takes TLS 1.3, and 1.2 with ECDHE and AEAD unless it has --tls-min-version 1.3",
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
    lost: named(true),
    remedies: hasSecret && !hasAcls ? FOR_ANONYMOUS : [],
    differences,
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

function fieldsAt(parent: unknown, name: string): Fields {
  return isObject(parent) && isObject(parent[name]) ? parent[name] : {};
}

function listAt(config: Fields, name: string): readonly unknown[] | undefined {
  return Array.isArray(config[name]) ? config[name] : undefined;
}
