import type { RegistryOptions } from "@caucus/registry";
import type { OptionSchema } from "../framework/command/option-schema.ts";
import { declaredServices, SERVICES_OPTION } from "./tables/declared-services.ts";

/** The flags of `caucus node` for the service registry. */
export interface RegistryFlags {
  readonly services: readonly string[];
  readonly nodeMeta: readonly string[];
  readonly agentTokenFile: string | undefined;
  readonly leaveOnStop: boolean;
  readonly checkLinkLocal: boolean;
}

export const REGISTRY_SCHEMA: OptionSchema<RegistryFlags> = {
  services: SERVICES_OPTION,
  nodeMeta: {
    type: "pair-list",
    doc: "Facts about this node that consumers of the registry can select by, such as rack=r1.",
  },
  agentTokenFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    doc: "The agent's own token, with the right registry:node. With a secret, an agent takes part in the registry only if it has one. The file is read again every few seconds.",
  },
  leaveOnStop: {
    type: "flag",
    doc: "Remove this node and its instances from the registry when it stops. Otherwise a stop counts as a restart, and they stay for 30 s.",
  },
  checkLinkLocal: {
    type: "flag",
    doc: "Let checks go to link-local addresses. The metadata services of clouds have those, and whoever registers a check can read its output.",
  },
};

export interface RegistrySettings extends RegistryOptions {
  readonly tokenFile: string | undefined;
}

export function registrySettings(flags: RegistryFlags): RegistrySettings {
  const nodeMeta = flags.nodeMeta.map((text) => {
    const [key = "", ...value] = text.split("=");
    return [key, value.join("=")] as const;
  });
  return {
    nodeMeta: [...new Map(nodeMeta)],
    services: declaredServices(flags.services),
    tokenFile: flags.agentTokenFile,
    leavesOnStop: flags.leaveOnStop,
    allowsLinkLocal: flags.checkLinkLocal,
  };
}
