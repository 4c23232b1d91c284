/** `PUT /v1/agent/…`: the instances and checks of the node that is asked. */
import { CaucusError } from "@caucus/base";
import type { CheckResult } from "@caucus/kv";
import { clipOutput, type RegistryWrites } from "@caucus/registry";
import { invalid, OF_REGISTRY, quote, registryOf, userOf } from "@caucus/server/http";
import { aclLacks, onNode, requireAcl, seesNode } from "../calls/acl-checks.ts";
import type { ConsulCall, ConsulConfig, ConsulContext, ConsulRoutes } from "../calls/routes.ts";
import {
  DEFINITION_BYTES_MAX,
  readCheck,
  readRegistration,
  required,
  statusIn,
} from "./definitions.ts";
import { Fields } from "./fields.ts";

const HEARTBEATS = { pass: "passing", warn: "warning", fail: "critical" } as const;

export function writesOf({ request }: ConsulCall, config: ConsulConfig): RegistryWrites {
  return registryOf(config).registry.writes(userOf(request, config));
}

export function registerAgentWrites(routes: ConsulRoutes, { config }: ConsulContext): void {
  const bodyLimit = Math.min(DEFINITION_BYTES_MAX, config.bodyLimitBytes);
  const replacing = "replace-existing-checks";
  routes.add(
    "PUT agent/service/register",
    { ...OF_REGISTRY, kind: "registration", bodyLimit, takes: [replacing] },
    (call) => {
      const keepsChecks = !call.query.boolean(replacing);
      return writesOf(call, config).register(
        readRegistration(new Fields("the body", call.request.body)),
        { keepsChecks },
      );
    },
  );
  routes.add("PUT agent/service/deregister/*", OF_REGISTRY, async (call) => {
    const id = nameIn(call, "the id of a service");
    await requireService(call, config, id);
    await writesOf(call, config).deregister({ id });
  });
  const takes = ["enable", "reason"];
  routes.add("PUT agent/service/maintenance/*", { ...OF_REGISTRY, takes }, (call) =>
    writesOf(call, config).setMaintenance(
      { id: nameIn(call, "the id of a service") },
      reasonIn(call),
    ),
  );
  routes.add("PUT agent/maintenance", { ...OF_REGISTRY, takes }, (call) =>
    writesOf(call, config).setMaintenance({ id: "" }, reasonIn(call)),
  );
  routes.add("PUT agent/leave", OF_REGISTRY, async (call) => {
    await requireAcl(call, config, onNode(config, "agent", "write"));
    await writesOf(call, config).removeNode(
      registryOf(config).registry.nodeName,
      "its node has left",
    );
  });
  routes.add("PUT agent/reload", OF_REGISTRY, async (call) => {
    if (!(await requireAcl(call, config, onNode(config, "agent", "write"))))
      await userOf(call.request, config).require("register", "");
    await registryOf(config).reload?.();
  });
  // A removed node leaves no record, and so no row among the members: `prune` always holds.
  routes.add("PUT agent/force-leave/*", { ...OF_REGISTRY, takes: ["prune"] }, async (call) => {
    await requireAcl(call, config, { resource: "operator", access: "write" });
    await writesOf(call, config).removeNode(nameIn(call, "a node"));
  });
  registerCheckWrites(routes, config, bodyLimit);
}

function registerCheckWrites(routes: ConsulRoutes, config: ConsulConfig, bodyLimit: number): void {
  routes.add(
    "PUT agent/check/register",
    { ...OF_REGISTRY, kind: "registration", bodyLimit },
    (call) => {
      const fields = new Fields("the body", call.request.body);
      const [name, id] = [required(fields, "Name"), fields.text("ServiceID")];
      const checkId =
        [fields.text("ID"), fields.text("CheckID")].find((each) => each !== "") ?? name;
      return writesOf(call, config).setCheck({ id }, readCheck(fields, checkId, name));
    },
  );
  routes.add("PUT agent/check/deregister/*", OF_REGISTRY, (call) =>
    onCheck(call, config, (writes, id) =>
      requireService(call, config, id).then(() => writes.removeCheck({ id }, call.rest)),
    ),
  );
  const beat = (call: ConsulCall, { output, status }: CheckResult): Promise<void> =>
    onCheck(call, config, (writes, id) =>
      writes.heartbeat(id, call.rest, { status, output: clipOutput(output) }),
    );
  for (const [word, status] of Object.entries(HEARTBEATS)) {
    routes.add(
      `PUT agent/check/${word}/*`,
      { ...OF_REGISTRY, kind: "renewal", takes: ["note"] },
      (call) => beat(call, { status, output: call.query.text("note") }),
    );
  }
  routes.add("PUT agent/check/update/*", { ...OF_REGISTRY, kind: "renewal", bodyLimit }, (call) => {
    const fields = new Fields("the body", call.request.body);
    const result = { status: statusIn(fields, ""), output: fields.text("Output") };
    fields.finish();
    return beat(call, result);
  });
}

/** The state also lets a token of Consul remove an instance by its right to the node, as the catalog's route does. */
async function requireService(call: ConsulCall, config: ConsulConfig, id: string): Promise<void> {
  const { registry } = registryOf(config);
  if (id === "" || (await userOf(call.request, config).acl?.()) === undefined) return;
  const name = registry.catalog().instance(registry.nodeName, id)?.service;
  if (
    name === undefined ||
    (await aclLacks(call, config, { resource: "service", access: "read", name }))
  )
    throw new CaucusError("not_found", `Unknown service ID ${quote(id)}`);
  await requireAcl(call, config, { resource: "service", access: "write", name });
}

/** A check that the client may not see is refused in the same words as one that does not exist. */
async function onCheck(
  call: ConsulCall,
  config: ConsulConfig,
  write: (writes: RegistryWrites, id: string) => Promise<void>,
): Promise<void> {
  const id = registryOf(config).registry.holderOfCheck(nameIn(call, "the id of a check"));
  try {
    if (id !== undefined && (id !== "" || (await seesNode(call, config))))
      return await write(writesOf(call, config), id);
  } catch (thrown) {
    if (CaucusError.from(thrown).code !== "not_found") throw thrown;
  }
  throw new CaucusError("not_found", `Unknown check ID ${quote(call.rest)}`);
}

/** An empty id would mean the node. */
function nameIn({ rest }: ConsulCall, what: string): string {
  if (rest === "") throw invalid(`the path must end with ${what}`);
  return rest;
}

function reasonIn({ query }: ConsulCall): string | undefined {
  if (query.text("enable") === "") throw invalid("enable must be true or false, but is missing");
  return query.boolean("enable") ? query.text("reason") || "no reason was given" : undefined;
}
