/** `PUT /v1/catalog/…`: any node by its name, mostly one that runs no Caucus. Nobody runs these checks. */
import { CaucusError } from "@caucus/base";
import { spellingOf } from "@caucus/kv";
import { type Catalog, type Check, foldCase } from "@caucus/registry";
import { invalid, OF_REGISTRY, quote, registryOf, userOf } from "@caucus/server/http";
import { aclLacks, onNode, requireAcl, seesNode } from "../calls/acl-checks.ts";
import type { ConsulCall, ConsulConfig, ConsulContext, ConsulRoutes } from "../calls/routes.ts";
import { writesOf } from "./agent-writes.ts";
import { entryIn, nodeIn } from "./catalog-entry.ts";
import { DEFINITION_BYTES_MAX } from "./definitions.ts";
import { Fields } from "./fields.ts";

export function registerCatalogWrites(routes: ConsulRoutes, { config }: ConsulContext): void {
  const bodyLimit = Math.min(DEFINITION_BYTES_MAX, config.bodyLimitBytes);
  routes.add("PUT catalog/register", { ...OF_REGISTRY, kind: "registration", bodyLimit }, (call) =>
    register(call, config),
  );
  routes.add("PUT catalog/deregister", { ...OF_REGISTRY, bodyLimit }, (call) =>
    deregister(call, config),
  );
}

/**
 * Below state level 10, the node, the instance and further checks are one write each, so
 * all is judged before the first.
 */
async function register(call: ConsulCall, config: ConsulConfig): Promise<boolean> {
  const { checks, keepsNode, node, service, spelling } = entryIn(call.request.body, call.query);
  const { registry } = registryOf(config);
  const [user, writes] = [userOf(call.request, config), writesOf(call, config)];
  if (service !== undefined) await user.require("register", service.service);
  const ofNode = { resource: "node", access: "write", name: spelling } as const;
  // H105: an entry that changes nothing needs no right, and its success would confirm the node's address.
  const isBlind =
    service === undefined && checks.length === 0 && !(await seesNode(call, config, spelling));
  if ((isBlind || checks.some(([id]) => id === "")) && !(await requireAcl(call, config, ofNode)))
    await user.require("register", "");
  await registry.catchUp();
  const catalog = registry.catalog();
  const may = await user.rights();
  for (const [id] of checks.filter(([holder]) => holder !== "")) {
    const found = catalog.instance(node.name, id);
    if (found !== undefined && may("register", found.service)) continue;
    const toSee = { resource: "service", access: "read", name: found?.service } as const;
    if (
      found !== undefined &&
      !(await aclLacks(call, config, toSee, onNode(config, "node", "read", spelling)))
    )
      await requireAcl(call, config, { ...toSee, access: "write" });
    throw invalid(`ServiceID must name an instance that the client may register, not ${quote(id)}`);
  }
  const before = catalog.node(node.name);
  const hasSameMeta =
    JSON.stringify(before?.meta) === JSON.stringify(node.meta) ||
    (before?.state !== "external" && node.meta.length === 0);
  const hasSameName = before?.state !== "external" || spellingOf(before) === spelling;
  const isKept =
    before !== undefined &&
    (keepsNode || (before.address === node.address && hasSameMeta && hasSameName));
  const external = isKept ? undefined : node;
  await writes.registerEntry({ node: spelling, external, registration: service, checks });
  return true;
}

async function deregister(call: ConsulCall, config: ConsulConfig): Promise<boolean> {
  const fields = new Fields("the body", call.request.body);
  const [node, id, checkId] = [
    nodeIn(fields, call.query),
    fields.text("ServiceID"),
    fields.text("CheckID"),
  ];
  // Consul has always taken it, but goes by the name.
  fields.text("Address");
  fields.finish();
  const { registry } = registryOf(config);
  const writes = writesOf(call, config);
  try {
    if (id !== "") await writes.deregister({ node, id });
    else if (checkId === "") await writes.removeNode(node);
    else {
      await registry.catchUp();
      const holder = holderOf(registry.catalog(), foldCase(node), checkId);
      if (holder === undefined || (holder === "" && !(await seesNode(call, config, node))))
        throw new CaucusError("not_found", "there is no such check");
      await writes.removeCheck({ node, id: holder }, checkId);
    }
  } catch (thrown) {
    if (CaucusError.from(thrown).code !== "not_found") throw thrown;
    if (await requireAcl(call, config, onNode(config, "node", "write", node))) return true;
    // What is gone already counts as removed. With fewer rights, it may only be out of sight.
    const may = await userOf(call.request, config).rights();
    if (!may("discover", "") && !may("register", "")) {
      throw new CaucusError("not_found", `node ${quote(node)} has no such service or check`);
    }
  }
  return true;
}

function holderOf(catalog: Catalog, node: string, checkId: string): string | undefined {
  const has = ({ checks }: { readonly checks: readonly Check[] }): boolean =>
    checks.some(({ id }) => id === checkId);
  if (has(catalog.node(node) ?? { checks: [] })) return "";
  return [...catalog.instancesOf(node)].find(has)?.id;
}
