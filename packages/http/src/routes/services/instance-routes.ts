/** The routes that change an instance. */
import {
  beginMaintenanceSchema,
  deregisterSchema,
  endMaintenanceSchema,
  heartbeatSchema,
  registerSchema,
} from "@caucus/api";
import { CaucusError } from "@caucus/base";
import {
  clipOutput,
  foldCase,
  type Instance,
  type Registry,
  type RegistryWrites,
  registrationOf,
} from "@caucus/registry";
import { invalid, OF_REGISTRY, quote, registryOf, userOf } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import type { HttpServerConfig } from "../../options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

const PATH = "/api/services/:name/instances/:id";
/** As JSON, an instance takes more than the bytes that the registry allows it. */
const INSTANCE_BODY_BYTES_MAX: number = 512 * 1_024;
const NOT_APPLIED = { outcome: "not_applied" } as const;

/** For a route all of whose fields are optional, so that it needs no body. */
export const BODY_IS_OPTIONAL = {
  async preValidation(request: FastifyRequest): Promise<void> {
    if (request.body === undefined) request.body = {};
  },
} as const;

type InstanceRequest = FastifyRequest & {
  readonly params: { readonly name: string; readonly id: string };
  readonly query: { readonly node?: string | undefined };
};

export function registerInstanceRoutes(app: TypedApp, config: HttpServerConfig): void {
  const withBody = { ...OF_REGISTRY, ...BODY_IS_OPTIONAL };
  const bodyLimit = Math.min(INSTANCE_BODY_BYTES_MAX, config.bodyLimitBytes);
  app.put(
    PATH,
    { ...withBody, kind: "registration", bodyLimit, schema: registerSchema },
    async (request) => {
      const { body, params, query } = request;
      const registration = registrationOf(params.name, params.id, body);
      const [{ registry }, user] = [registryOf(config), userOf(request, config)];
      const node = foldCase(query.node ?? registry.nodeName);
      await registry.writes(user).register(registration, { node });
      const address = registration.address || (registry.catalog().node(node)?.address ?? "");
      return { service: params.name, id: params.id, node, address, ...indexOf(registry) };
    },
  );
  app.delete(PATH, { ...OF_REGISTRY, schema: deregisterSchema }, async (request) => {
    const { instance, registry, writes } = await find(request, config);
    await writes.deregister(instance, request.query.reason);
    return indexOf(registry);
  });
  app.post(
    `${PATH}/heartbeat`,
    { ...withBody, kind: "renewal", schema: heartbeatSchema },
    async (request) => {
      const { check, output = "", status = "passing" } = request.body;
      const { nodeName } = registryOf(config).registry;
      if (foldCase(request.query.node ?? nodeName) !== nodeName) {
        const message = `a heartbeat counts only on the node of its instance, and this is node ${nodeName}`;
        throw new CaucusError("not_found", message, NOT_APPLIED);
      }
      const { instance, registry, writes } = await find(request, config);
      const result = { status, output: clipOutput(output) };
      await writes.heartbeat(instance.id, ttlCheckOf(instance, check), result);
      return { maintenance: instance.maintenance ?? null, cut_off: registry.isCutOff };
    },
  );
  const maintenance = `${PATH}/maintenance`;
  app.put(maintenance, { ...withBody, schema: beginMaintenanceSchema }, async (request) => {
    const { instance, registry, writes } = await find(request, config);
    await writes.setMaintenance(instance, request.body.reason ?? "");
    return indexOf(registry);
  });
  app.delete(maintenance, { ...OF_REGISTRY, schema: endMaintenanceSchema }, async (request) => {
    const { instance, registry, writes } = await find(request, config);
    await writes.setMaintenance(instance, undefined);
    return indexOf(registry);
  });
}

export function indexOf(registry: Registry): { readonly index: number } {
  return { index: registry.catalog().head.index };
}

/** An instance of another service is not found, even if it has this id. */
async function find(
  request: InstanceRequest,
  config: HttpServerConfig,
): Promise<{ instance: Instance; registry: Registry; writes: RegistryWrites }> {
  const { id, name } = request.params;
  const [{ registry }, user] = [registryOf(config), userOf(request, config)];
  const node = foldCase(request.query.node ?? registry.nodeName);
  const look = (): Instance | undefined => {
    const found = registry.catalog().instance(node, id);
    return found !== undefined && foldCase(found.service) === foldCase(name) ? found : undefined;
  };
  await user.require("register", name);
  // It may have been registered through another node just now. An old copy can't say that it is gone.
  if (look() === undefined && (node !== registry.nodeName || !registry.isCutOff)) {
    await registry.catchUp().catch((thrown: unknown) => {
      const options = { ...NOT_APPLIED, retryAfterSeconds: 1 };
      throw new CaucusError("unavailable", CaucusError.from(thrown).message, options);
    });
  }
  const instance = look();
  if (instance !== undefined) return { instance, registry, writes: registry.writes(user) };
  const message = `node ${quote(node)} has no instance ${quote(id)} of the service ${quote(name)}`;
  throw new CaucusError("not_found", message, NOT_APPLIED);
}

function ttlCheckOf({ checks }: Instance, wanted: string | undefined): string {
  const ofTtl = checks.filter(({ type }) => type === "ttl");
  const [found, ...others] = ofTtl.filter(
    ({ id, name }) => wanted === undefined || wanted === id || wanted === name,
  );
  if (found !== undefined && others.length === 0) return found.id;
  if (ofTtl.length === 0) throw invalid("the instance has no TTL check, so it takes no heartbeats");
  throw invalid(`check must be one of ${ofTtl.map(({ id }) => quote(id)).join(", ")}`);
}
