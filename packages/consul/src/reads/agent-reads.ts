/** `GET /v1/agent/…`: the instances of the node that is asked, with the latest results of their checks. */
import { hash } from "node:crypto";
import { CaucusError } from "@caucus/base";
import { aclAllows, worstOf } from "@caucus/kv";
import {
  foldCase,
  type Instance,
  indexOfTopic,
  isOwnApi,
  type Registry,
  type RegistryNode,
} from "@caucus/registry";
import { invalid, OF_REGISTRY, prefers, quote, registryOf, userOf } from "@caucus/server/http";
import { onNode, requireAcl } from "../calls/acl-checks.ts";
import { TEXT_TYPE } from "../calls/errors.ts";
import {
  type ConsulCall,
  type ConsulConfig,
  type ConsulContext,
  type ConsulRoutes,
  JSON_TYPE,
  setFiltered,
} from "../calls/routes.ts";
import { BEYOND_WAIT_MS } from "../calls/waiting.ts";
import { compileFilter, type Shape } from "../filter/compile-filter.ts";
import {
  CHECK_SHAPE,
  type CheckBody,
  instanceChecks,
  nodeChecks,
  PRESENCE_CHECK,
  SERVICE_SHAPE,
  serviceBody,
} from "./records.ts";

const STATUS_CODES = { passing: 200, warning: 429, critical: 503, maintenance: 503 } as const;

export function registerAgentReads(routes: ConsulRoutes, { config }: ConsulContext): void {
  const ofHealth = { ...OF_REGISTRY, takes: ["format"] };
  routes.add("GET agent/services", { ...OF_REGISTRY, takes: ["filter"] }, async (call) => {
    const { instances } = await ownOf(call, config);
    return mapOf(
      call,
      config,
      SERVICE_SHAPE,
      instances.filter((each) => !isOwnApi(each)).map((each) => [each.id, serviceBody(each)]),
    );
  });
  routes.add("GET agent/checks", { ...OF_REGISTRY, takes: ["filter"] }, async (call) => {
    const { checksOf, instances, listsNode, ofNode } = await ownOf(call, config);
    const checks = [...(listsNode ? ofNode : []), ...instances.flatMap(checksOf)];
    return mapOf(
      call,
      config,
      CHECK_SHAPE,
      checks.map((check) => [check.CheckID, check]),
    );
  });
  routes.add("GET agent/service/*", { ...OF_REGISTRY, kind: "wait", takes: ["hash"] }, (call) =>
    readService(call, config),
  );
  routes.add("GET agent/health/service/id/*", ofHealth, async (call) => {
    const own = await ownOf(call, config);
    return sendHealth(
      call,
      own,
      ({ id }) => id === call.rest,
      ([only]) => only,
    );
  });
  routes.add("GET agent/health/service/name/*", ofHealth, async (call) => {
    await requireAcl(call, config, { resource: "service", access: "read", name: call.rest });
    const [own, name] = [await ownOf(call, config), foldCase(call.rest)];
    return sendHealth(
      call,
      own,
      ({ service }) => foldCase(service) === name,
      (all) => all,
    );
  });
}

/** With `hash`, waits until the definition of the instance has another one. */
async function readService(call: ConsulCall, config: ConsulConfig): Promise<object> {
  const { query, reply, request, rest, waits } = call;
  const { registry } = registryOf(config);
  const read = async (): Promise<{ readonly ContentHash: string }> => {
    const found = (await ownOf(call, config)).instances.find(({ id }) => id === rest);
    const body = serviceBody(found ?? notHere(call));
    // The indexes also rise with the health of the instance.
    const content = JSON.stringify({ ...body, CreateIndex: 0, ModifyIndex: 0 });
    return { ...body, ContentHash: hash("sha256", content).slice(0, 16) };
  };
  if (query.text("hash") !== "") {
    const sight = config.security && userOf(request, config).discoverable;
    const rules = { waitMs: query.blocking().waitMs, consistency: "local", sight } as const;
    await waits.run(reply, rules, async (signal) => {
      while (!signal.aborted) {
        const seen = indexOfTopic(registry.catalog(), "services");
        if ((await read()).ContentHash !== query.text("hash")) return;
        await registry.wait("services", seen, BEYOND_WAIT_MS, signal);
      }
    });
  }
  const body = await read();
  reply.header("x-consul-contenthash", body.ContentHash);
  return body;
}

interface Own {
  /** Those that the client may discover or register. */
  readonly instances: readonly Instance[];
  readonly ofNode: readonly CheckBody[];
  /** Those checks count for the health of an instance even if the client may not list them. */
  readonly listsNode: boolean;
  checksOf(instance: Instance): readonly CheckBody[];
}

async function ownOf({ query, reply, request }: ConsulCall, config: ConsulConfig): Promise<Own> {
  const { registry } = registryOf(config);
  if (query.has("consistent")) await registry.catchUp();
  const user = userOf(request, config);
  const [rights, acl] = [await user.rights(), await user.acl?.()];
  const discovers = (service: string): boolean =>
    acl
      ? aclAllows(acl, { resource: "service", access: "read", name: service || undefined })
      : rights("discover", service);
  const may = (service: string): boolean => discovers(service) || rights("register", service);
  const listsNode = acl === undefined || aclAllows(acl, onNode(config, "node", "read"));
  const catalog = registry.catalog();
  const node = catalog.node(registry.nodeName);
  const instances = catalog
    .entriesOf(registry.nodeName)
    .map(({ instance }) => instance)
    .filter(({ service }) => may(service));
  if (!may("") || !listsNode) setFiltered(reply);
  const isSeen = node !== undefined && (acl !== undefined || may("") || instances.length > 0);
  const ofNode = isSeen ? nodeChecks(node).filter(({ CheckID }) => CheckID !== PRESENCE_CHECK) : [];
  const showsNode =
    acl !== undefined || discovers("") || instances.some(({ service }) => discovers(service));
  return {
    instances,
    listsNode,
    ofNode: withLiveResults(registry, ofNode, showsNode),
    checksOf: (instance) =>
      withLiveResults(
        registry,
        instanceChecks(instance, node as RegistryNode),
        discovers(instance.service),
      ),
  };
}

/** An output has the start of a target's answer, and reading that takes `discover`. */
function withLiveResults(
  registry: Registry,
  checks: readonly CheckBody[],
  showsOutput: boolean,
): CheckBody[] {
  return checks.map((check) => {
    const live = registry.liveResult(check.ServiceID, check.CheckID);
    const { output = check.Output, status = check.Status } = live ?? {};
    return { ...check, Status: status, Output: showsOutput ? output : "" };
  });
}

/** A filter can take long, so it runs in slices of time. */
async function mapOf(
  { query }: ConsulCall,
  { slices }: ConsulConfig,
  shape: Shape,
  bodies: readonly (readonly [id: string, body: object])[],
): Promise<object> {
  if (!query.has("filter")) return Object.fromEntries(bodies);
  const filter = await compileFilter(query.text("filter"), shape);
  const kept: (typeof bodies)[number][] = [];
  for (const pair of bodies) if (await slices.call("long", () => filter(pair[1]))) kept.push(pair);
  return Object.fromEntries(kept);
}

function sendHealth(
  call: ConsulCall,
  { checksOf, instances, listsNode, ofNode }: Own,
  isMeant: (instance: Instance) => boolean,
  bodyOf: (all: readonly object[]) => unknown,
): unknown {
  const { query, reply, request } = call;
  const format = query.text("format");
  if (!["", "text", "json"].includes(format)) {
    throw invalid(`format must be text or json, not ${quote(format)}`);
  }
  const all = instances.filter(isMeant).map((instance) => {
    const checks = [...checksOf(instance), ...ofNode];
    const Checks = listsNode ? checks : checksOf(instance);
    return { AggregatedStatus: statusOf(checks), Service: serviceBody(instance), Checks };
  });
  if (all.length === 0) notHere(call);
  const status = statusOf([...ofNode, ...all.flatMap(({ Checks }) => Checks)]);
  reply.code(STATUS_CODES[status]);
  const isText =
    format === "" ? prefers(request.headers.accept, "text/plain", JSON_TYPE) : format === "text";
  return isText ? reply.type(TEXT_TYPE).send(status) : bodyOf(all);
}

function statusOf(checks: readonly CheckBody[]): keyof typeof STATUS_CODES {
  if (checks.some((check) => check["Type"] === "maintenance")) return "maintenance";
  return worstOf(checks.map(({ Status: status }) => ({ status })));
}

function notHere({ rest }: ConsulCall): never {
  throw new CaucusError("not_found", `this node has no service ${quote(rest)}`);
}
