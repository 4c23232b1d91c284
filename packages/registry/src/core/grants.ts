import { encodeUtf8, latin1 } from "@caucus/base";
import {
  type AclRights,
  aclAllows,
  aclOnService,
  aclRightsOf,
  checksIn,
  foldCase,
  type RegistryCommand,
  spellingOf,
} from "@caucus/kv";
import { nodeNameOf } from "./definitions.ts";

export type ServiceVerb = "register" | "discover";

/** Names from the first up to the second, or to the end. Each character stands for a byte of UTF-8. */
export type NameRange = readonly [from: string, to: string | null];

/** What a user or a role may do with services, as a member tells an agent. */
export type Grants = Readonly<Record<ServiceVerb, readonly NameRange[]>> & {
  /** Of a token of Consul. Its ranges are empty, so that an agent which lacks this allows nothing. */
  readonly acl?: AclRights | undefined;
};

/** Reads what a member tells of a token of Consul. */
export function aclIn(told: unknown): AclRights | undefined {
  const { id, rules } = Object(told) as Partial<AclRights>;
  return id === undefined || rules === undefined ? undefined : aclRightsOf(id, rules);
}

/** An empty name stands for all services. */
export function allows(grants: Grants, verb: ServiceVerb, service: string): boolean {
  if (grants.acl !== undefined) return aclAllows(grants.acl, aclOnService(verb, service));
  const name = latin1(encodeUtf8(foldCase(service)));
  return grants[verb].some(
    ([from, to]) => from <= name && (to === null || (name !== "" && name < to)),
  );
}

/** Whether a token of Consul may read the node that has this name and address in gossip. */
export function mayReadGossiper(acl: AclRights, gossipName: string, address: string): boolean {
  const name = spellingOf({ name: nodeNameOf(gossipName, address), gossipName });
  return aclAllows(acl, { resource: "node", access: "read", name });
}

/** A text that changes with what can be discovered. */
export function sightOf({ acl, discover }: Grants): string {
  return acl?.id ?? JSON.stringify(discover);
}

/**
 * The node that a command makes connect to some address, as a health check; undefined if there is none.
 *
 * H106: in Consul, the right to a service sets up such a check only at the agent that is asked. So for
 * any other node, a token of Consul needs the right to write that node.
 */
export function probingNodeOf(command: RegistryCommand): string | undefined {
  const connects = checksIn(command).some(({ type }) => type !== "ttl" && type !== "manual");
  return connects && "node" in command ? foldCase(command.node) : undefined;
}
