import { type AnySchema, declared, type FlagsOf } from "@caucus/cli-base";
import type { RegistryOptions } from "@caucus/registry";
import type { ConsulFlags } from "./consul-schema.ts";
import { declaredServices, SERVICES_OPTION } from "./declared-services.ts";

const RESTART_GRACE_MS = 30_000;

export const REGISTRY_SCHEMA = {
  services: SERVICES_OPTION,
  nodeMeta: {
    type: "pair-list",
    doc: "Metadata of this node that consumers of the registry can select by, such as rack=r1.",
  },
  agentTokenFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    appliesTo: "agent",
    doc: "With a secret, an agent takes part in the registry only if it has a token of its own, with the permission registry:node. This file holds that token, and is read again every few seconds.",
  },
  leaveOnStop: {
    type: "flag",
    doc: "Removes this node and its instances from the service registry when it stops. Otherwise they stay for --restart-grace-ms.",
  },
  restartGraceMs: declared(
    { default: RESTART_GRACE_MS, min: 1, max: 3_600_000, unit: "ms" },
    "How long the registry keeps this node's instances and Consul sessions after a graceful stop. Their checks do not run meanwhile.",
  ),
  checkLinkLocal: {
    type: "flag",
    doc: "Allows health checks to connect to link-local addresses and to the known cloud metadata services. Whoever registers a check can send requests to its target.",
  },
  checkNetworks: {
    type: "text-list",
    placeholder: "NETWORK",
    doc: "The only IP addresses and networks to which this node's checks may connect, such as 10.0.0.0/8,127.0.0.1. Without it, all are allowed.",
  },
  localScriptChecks: {
    type: "flag",
    doc: "Runs the checks with args in this node's configuration file and in --consul-config-dir, as the node's user. Whoever may write those files can then run programs. No API can make a node run one.",
  },
} as const satisfies AnySchema;

export type RegistryFlags = FlagsOf<typeof REGISTRY_SCHEMA>;

export interface RegistrySettings extends RegistryOptions {
  readonly tokenFile: string | undefined;
  readonly allowsScripts?: boolean | undefined;
  readonly consulDirectory?: string | undefined;
  readonly defaultTokenFile?: string | undefined;
}

/** @throws CaucusError `invalid_argument` */
export function registrySettings(flags: RegistryFlags & ConsulFlags): RegistrySettings {
  const nodeMeta = flags.nodeMeta.map((text) => {
    const [key = "", ...value] = text.split("=");
    return [key, value.join("=")] as const;
  });
  const { NODE_EXTRA_CA_CERTS, SSL_CERT_DIR, SSL_CERT_FILE } = process.env;
  return {
    nodeMeta: [...new Map(nodeMeta)],
    services: declaredServices(flags.services, flags.localScriptChecks),
    allowsScripts: flags.localScriptChecks,
    tokenFile: flags.agentTokenFile,
    consulDirectory: flags.consulConfigDir,
    defaultTokenFile: flags.consulDefaultTokenFile,
    leavesOnStop: flags.leaveOnStop,
    restartGraceMs: flags.restartGraceMs,
    allowsLinkLocal: flags.checkLinkLocal,
    checkNetworks: flags.checkNetworks.flatMap((text) =>
      text.split(",").map((each) => each.trim()),
    ),
    authorityPaths: { NODE_EXTRA_CA_CERTS, SSL_CERT_DIR, SSL_CERT_FILE },
  };
}

/** Whether any option is not at its default. The authorities come from the environment, so they ask for nothing. */
export function asksForRegistry(options: RegistryOptions): boolean {
  const { authorityPaths: _, restartGraceMs = RESTART_GRACE_MS, ...others } = options;
  const isSet = (value: unknown): unknown => (Array.isArray(value) ? value.length > 0 : value);
  return restartGraceMs !== RESTART_GRACE_MS || Object.values(others).some(isSet);
}
