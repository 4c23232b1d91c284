/** How routes judge a token of Consul, beyond what the state does for all APIs. */
import { type AclAccess, type AclDemand, type AclRights, aclAllows, spellingOf } from "@caucus/kv";
import { foldCase } from "@caucus/registry";
import { registryOf, userOf } from "@caucus/server/http";
import type { ConsulCall, ConsulConfig } from "./routes.ts";

/** On a member: the rules of the client, if it has a token of Consul. */
export function aclOf({ request: { caller } }: ConsulCall): AclRights | undefined {
  if (caller.principal?.kind !== "acl") return undefined;
  // This brings `permissions` up to date.
  caller.denial([]);
  return caller.permissions?.acl;
}

/** For a wait on a member, whose answer is filtered by rights. */
export function sightOf(call: ConsulCall): (() => Promise<string | undefined>) | undefined {
  const { caller } = call.request;
  return caller.principal && (() => caller.require([]).then(() => aclOf(call)?.id));
}

/** On any node. Resolves with false unless the client has a token of Consul, and rejects if that lacks all of these. */
export async function requireAcl(
  { request }: ConsulCall,
  config: ConsulConfig,
  ...demands: readonly AclDemand[]
): Promise<boolean> {
  return (await userOf(request, config).requireAcl?.(...demands)) ?? false;
}

/** Without a name, the node that is asked. */
export function onNode(
  config: ConsulConfig,
  resource: "node" | "agent",
  access: AclAccess,
  name?: string,
): AclDemand {
  return { resource, access, name: spelledNode(config, name) };
}

/** The name of a node with its capitals, as far as this node knows them. Without a name, its own. */
export function spelledNode(config: ConsulConfig, name?: string): string {
  const { registry } = registryOf(config);
  if (name === undefined)
    return spellingOf({ name: registry.nodeName, gossipName: registry.givenName });
  const node = registry.isLoaded ? registry.catalog().node(foldCase(name)) : undefined;
  return node === undefined ? name : spellingOf(node);
}

/** Whether the client has a token of Consul, and that lacks one of these. It counts no refusal. */
export async function aclLacks(
  { request }: ConsulCall,
  config: ConsulConfig,
  ...demands: readonly AclDemand[]
): Promise<boolean> {
  const acl = await userOf(request, config).acl?.();
  return acl !== undefined && !demands.every((demand) => aclAllows(acl, demand));
}

/**
 * H105: whether the client may know the checks of a node. A credential of Caucus may if it sees an
 * instance there.
 */
export async function seesNode(
  call: ConsulCall,
  config: ConsulConfig,
  name?: string,
): Promise<boolean> {
  const user = userOf(call.request, config);
  const acl = await user.acl?.();
  if (acl !== undefined) return aclAllows(acl, onNode(config, "node", "read", name));
  const [{ registry }, may] = [registryOf(config), await user.rights()];
  const instances = [...registry.catalog().instancesOf(foldCase(name ?? registry.nodeName))];
  return [{ service: "" }, ...instances].some(
    ({ service }) => may("discover", service) || may("register", service),
  );
}
