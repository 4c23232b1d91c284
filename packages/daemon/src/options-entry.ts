/** The options of a node, for commands that read them but run no node. */

export { declaredServices, describeService } from "./options/declared-services.ts";
export { resolveAgentSettings, resolveMemberSettings } from "./options/member-settings.ts";
export { planMemory } from "./options/memory-plan.ts";
export {
  checkNodeOptions,
  LOG_SCHEMA,
  NODE_GROUPS,
  NODE_SCHEMA,
  type NodeFlags,
} from "./options/node-schema.ts";
export { withOwnAddresses } from "./options/own-addresses.ts";
export {
  type Addresses,
  type AddressFlags,
  resolveAddresses,
} from "./options/resolve-addresses.ts";
export { SECURITY_SCHEMA, type SecurityFlags } from "./options/security-schema.ts";
export type { MemberSettings, RunningMember, StartMember } from "./options/settings.ts";
