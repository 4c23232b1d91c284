/** `PUT /v1/catalog/…`: any node by its name, mostly one that runs no Caucus. Nobody runs these checks. */
import { CaucusError } from "@caucus/base";
import {
  type Catalog,
  type Check,
  foldCase,
  newCheck,
  type Pairs,
  type Registration,
  registrationProblem,
} from "@caucus/registry";
import { invalid, quote, registryOf, userOf } from "@caucus/server/internal/http";
import type { ConsulCall, ConsulConfig, ConsulContext, ConsulRoutes } from "../calls/routes.ts";
import { writesOf } from "./agent-writes.ts";
import {
  checkedId,
  checksIn,
  DEFINITION_BYTES_MAX,
  readService,
  refuseScopes,
  required,
  statusIn,
} from "./definitions.ts";
import { Fields } from "./fields.ts";

/** Clients send back what they have read. */
const SHOWN_ONLY = "CreateIndex ModifyIndex ContentHash ServiceName ServiceTags Type";
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

export function registerCatalogWrites(routes: ConsulRoutes, { config }: ConsulContext): void {
  const bodyLimit = Math.min(DEFINITION_BYTES_MAX, config.bodyLimitBytes);
  routes.add("PUT catalog/register", { bodyLimit }, (call) => register(call, config));
  routes.add("PUT catalog/deregister", { bodyLimit }, (call) => deregister(call, config));
}

interface Entry {
  readonly node: { readonly name: string; readonly address: string; readonly meta: Pairs };
  readonly keepsNode: boolean;
  readonly service: Registration | undefined;
  /** With the id of their instance; empty for the node. Those of `service` are part of it. */
  readonly checks: readonly (readonly [id: string, check: Check])[];
}

/** The node, the instance and further checks are one write each, so all is judged before the first. */
async function register(call: ConsulCall, config: ConsulConfig): Promise<boolean> {
  const { checks, keepsNode, node, service } = entryIn(call);
  const { registry } = registryOf(config);
  const [user, writes] = [userOf(call.request, config), writesOf(call, config)];
  if (service !== undefined) await user.require("register", service.service);
  if (checks.some(([id]) => id === "")) await user.require("register", "");
  await registry.catchUp();
  const catalog = registry.catalog();
  const may = await user.rights();
  for (const [id] of checks.filter(([holder]) => holder !== "")) {
    const found = catalog.instance(node.name, id);
    if (found !== undefined && may("register", found.service)) continue;
    throw invalid(`ServiceID must name an instance that the client may register, not ${quote(id)}`);
  }
  const before = catalog.node(node.name);
  const hasSameMeta =
    JSON.stringify(before?.meta) === JSON.stringify(node.meta) ||
    (before?.state !== "external" && node.meta.length === 0);
  const isKept =
    before !== undefined && (keepsNode || (before.address === node.address && hasSameMeta));
  if (!isKept) await writes.putExternalNode(node);
  if (service !== undefined) await writes.register(service, { keepsChecks: true, node: node.name });
  for (const [id, check] of checks) await writes.setCheck({ node: node.name, id }, check);
  return true;
}

function entryIn(call: ConsulCall): Entry {
  const fields = new Fields("the body", call.request.body);
  const name = nodeIn(fields, call);
  const node = { name, address: fields.text("Address"), meta: fields.pairs("NodeMeta") };
  // The id that a node shows follows from its name.
  const id = fields.text("ID");
  if (id !== "" && !UUID.test(id)) throw invalid(`ID must be a UUID, not ${quote(id)}`);
  if (fields.pairs("TaggedAddresses").some(([, address]) => address !== node.address)) {
    throw invalid(
      "TaggedAddresses must be empty: a node has one address, but a service can have more",
    );
  }
  fields.passOver("Locality");
  const keepsNode = fields.boolean("SkipNodeUpdate");
  const bare = serviceIn(fields.object("Service"), call);
  const all = checksIn(fields).map((check) => checkIn(check, name));
  fields.finish();
  const own = all.filter(([id]) => id === bare?.id).map(([, check]) => check);
  const service = bare && { ...bare, checks: own };
  const problem = service && registrationProblem(service);
  if (problem !== undefined) throw invalid(problem);
  return { node, keepsNode, service, checks: all.filter(([id]) => id !== bare?.id) };
}

function nodeIn(fields: Fields, call: ConsulCall): string {
  call.query.checkDatacenter("Datacenter", fields.text("Datacenter"));
  refuseScopes(fields);
  fields.refuse("WriteRequest", "send a token as X-Consul-Token");
  return foldCase(required(fields, "Node"));
}

function serviceIn(fields: Fields | undefined, call: ConsulCall): Registration | undefined {
  if (fields === undefined) return undefined;
  const service = readService(fields, required(fields, "Service"), "catalog");
  call.query.checkDatacenter("Datacenter", fields.text("Datacenter"));
  fields.passOver(SHOWN_ONLY);
  fields.finish();
  return service;
}

function checkIn(fields: Fields, node: string): readonly [id: string, check: Check] {
  if (!["", node].includes(foldCase(fields.text("Node")))) {
    throw invalid(`the Node of a check must be ${quote(node)}`);
  }
  // Consul does not run the checks of its catalog either.
  fields.passOver("Definition ExposedPort Interval Timeout");
  refuseScopes(fields);
  const name = fields.text("Name");
  const check = newCheck({
    id: checkedId(fields.text("CheckID") || name),
    name,
    type: "manual",
    notes: fields.text("Notes"),
    status: statusIn(fields),
    output: fields.text("Output"),
  });
  if (check.id === "") throw invalid("a check must have a CheckID or a Name");
  const id = fields.text("ServiceID");
  fields.passOver(SHOWN_ONLY);
  fields.finish();
  return [id, check];
}

async function deregister(call: ConsulCall, config: ConsulConfig): Promise<boolean> {
  const fields = new Fields("the body", call.request.body);
  const [node, id, checkId] = [
    nodeIn(fields, call),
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
      await writes.removeCheck({ node, id: holderOf(registry.catalog(), node, checkId) }, checkId);
    }
  } catch (thrown) {
    if (CaucusError.from(thrown).code !== "not_found") throw thrown;
    // What is gone already counts as removed. With fewer rights, it may only be out of sight.
    const may = await userOf(call.request, config).rights();
    if (!may("discover", "") && !may("register", "")) {
      throw new CaucusError("not_found", `node ${quote(node)} has no such service or check`);
    }
  }
  return true;
}

function holderOf(catalog: Catalog, node: string, checkId: string): string {
  const has = ({ checks }: { readonly checks: readonly Check[] }): boolean =>
    checks.some(({ id }) => id === checkId);
  if (has(catalog.node(node) ?? { checks: [] })) return "";
  const holder = [...catalog.instancesOf(node)].find(has);
  if (holder === undefined) throw new CaucusError("not_found", "there is no such check");
  return holder.id;
}
