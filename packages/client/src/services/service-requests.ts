/** The requests about instances, which plain calls and lasting ones share. */
import { CaucusError } from "@caucus/base";
import type { Read } from "../answers/json.ts";
import {
  type HeartbeatReceipt,
  type InstancePage,
  type InstanceReceipt,
  type RegistryReceipt,
  readHeartbeatReceipt,
  readInstancePage,
  readInstanceReceipt,
  readRegistryReceipt,
  type ServiceInstance,
} from "../answers/service-answers.ts";
import type { CallOptions } from "../client-config.ts";
import { type ApiRequest, attempt } from "../requests/attempt.ts";
import { requireLossless } from "../requests/lossless.ts";
import type { LoopRequest, RequestLoop } from "../requests/request-loop.ts";
import { pathSegment, type Query } from "../transport/transport.ts";

type Optional<Fields> = { readonly [Name in keyof Fields]?: Fields[Name] | undefined };
type Texts = Readonly<Record<string, string>>;

export type Status = ServiceInstance["status"];

/** Give one of `ttlMs`, `http`, `tcp` and `grpc`. `/spec` describes the fields, in snake_case. */
export type CheckOptions = Optional<
  Record<"name" | "notes" | "http" | "tcp" | "grpc" | "method" | "body" | "tlsServerName", string> &
    Record<"ttlMs" | "intervalMs" | "timeoutMs" | "removeAfterMs", number> &
    Record<"successesToPass" | "failuresToWarn" | "failuresToFail", number> &
    Record<"tls" | "tlsSkipVerify", boolean> & { headers: Texts; status: Status }
>;

export interface InstanceOptions extends CallOptions {
  /** Unique on its node. */
  readonly id?: string | undefined;
  /** Default: that of the node. Then only endpoints on the host of the first one take the instance. */
  readonly address?: string | undefined;
  readonly port?: number | undefined;
  readonly tags?: readonly string[] | undefined;
  readonly meta?: Texts | undefined;
  /** Its share of the traffic. Default 1, also while a check warns. */
  readonly weight?: number | undefined;
  readonly warningWeight?: number | undefined;
  /** The node runs them. */
  readonly checks?: readonly CheckOptions[] | undefined;
}

/** Without `node`, the instance of whichever node is asked. */
export interface InstanceName {
  readonly service: string;
  readonly id: string;
  readonly node?: string | undefined;
}

/** A request of the registry. None of them takes a timeout. */
export function registryRequest<Answer>(
  method: ApiRequest["method"],
  path: string,
  read: Read<Answer>,
  content: Pick<LoopRequest, "body" | "query"> = {},
): LoopRequest<Answer> {
  return { safety: method === "GET" ? "read" : "write", method, path, read, ...content };
}

function pathOf({ id, service }: InstanceName): string {
  return `/api/services/${pathSegment("name", service)}/instances/${pathSegment("id", id)}`;
}

export function registering(
  name: InstanceName,
  options: InstanceOptions,
): LoopRequest<InstanceReceipt> {
  const { address, checks, meta, port, tags, warningWeight, weight } = options;
  const body = {
    address,
    port,
    tags,
    meta,
    weight,
    warning_weight: warningWeight,
    checks: Array.isArray(checks) ? checks.map(inSnakeCase) : checks,
  };
  return registryRequest("PUT", pathOf(name), readInstanceReceipt, {
    query: { node: name.node },
    body,
  });
}

export function deregistering(name: InstanceName, reason?: string): LoopRequest<RegistryReceipt> {
  const query = { node: name.node, reason };
  return registryRequest("DELETE", pathOf(name), readRegistryReceipt, { query });
}

export function beating(name: InstanceName, body: object): LoopRequest<HeartbeatReceipt> {
  const content = { query: { node: name.node }, body };
  const request = registryRequest(
    "POST",
    `${pathOf(name)}/heartbeat`,
    readHeartbeatReceipt,
    content,
  );
  return { ...request, safety: "repeatable" };
}

/** Of a node if `of` is its path. An undefined reason ends it. */
export function maintaining(
  of: InstanceName | string,
  reason: string | undefined,
): LoopRequest<RegistryReceipt> {
  const path = `${typeof of === "string" ? of : pathOf(of)}/maintenance`;
  const query = { node: typeof of === "string" ? undefined : of.node };
  const request =
    reason === undefined
      ? registryRequest("DELETE", path, readRegistryReceipt, { query })
      : registryRequest("PUT", path, readRegistryReceipt, { query, body: { reason } });
  return { ...request, safety: "repeatable" };
}

/** All pages of a service, with the index of the first. Only that one gets the query `first`. */
export async function readInstances(
  ask: (request: LoopRequest<InstancePage>) => Promise<InstancePage>,
  service: string,
  query: Query,
  first: Query = {},
): Promise<InstancePage> {
  const path = `/api/services/${pathSegment("name", service)}`;
  const read = (more: Query): Promise<InstancePage> =>
    ask(registryRequest("GET", path, readInstancePage, { query: { ...query, ...more } }));
  const head = await read(first);
  const instances = [...head.instances];
  for (let page = head; page.more; instances.push(...page.instances)) {
    const last = instances.at(-1);
    page = await read({ after: `${last?.node}/${last?.id}` });
  }
  return { ...head, instances, more: false };
}

/** One attempt at one node. Resolves with the answer, and the cluster that has given it. */
export async function askNode<Answer>(
  { config, cluster: known }: RequestLoop,
  endpoint: string,
  request: LoopRequest<Answer>,
  call: { timeoutMs: number; signal?: AbortSignal | undefined; cluster?: string | undefined },
): Promise<{ answer: Answer; cluster: string | undefined }> {
  requireLossless(request.body);
  const outcome = await attempt(endpoint, request, {
    ...config,
    ...call,
    cluster: known ?? call.cluster,
  });
  if (outcome.kind !== "answer") throw outcome.error;
  return { answer: request.read(outcome.body, ""), cluster: outcome.cluster };
}

/**
 * The endpoints that may take an instance. On another host, the address of the node and `localhost`
 * would mean another machine.
 */
export function homesOf(
  { config: { endpoints } }: RequestLoop,
  { address, checks }: InstanceOptions,
): readonly string[] {
  const isLocal = (check: CheckOptions): boolean =>
    LOOPBACK.test(check?.http ?? check?.tcp ?? check?.grpc ?? "");
  if (address && !(Array.isArray(checks) && checks.some(isLocal))) return endpoints;
  const hostOf = (endpoint = ""): string =>
    LOOPBACK.test(endpoint) ? "" : new URL(endpoint).hostname;
  return endpoints.filter((endpoint) => hostOf(endpoint) === hostOf(endpoints[0]));
}

const LOOPBACK = /^(https?:\/\/([^/]*@)?)?(localhost|127(\.\d+){3}|\[::1\])([:/?]|$)/i;

/** After these, no node will serve the client. */
export function isDenial(thrown: unknown): boolean {
  const { code } = CaucusError.from(thrown);
  return code === "unauthenticated" || code === "permission_denied";
}

/** The node refuses the names that it does not know. */
function inSnakeCase(check: CheckOptions): unknown {
  if (typeof check !== "object" || check === null) return check;
  const snake = (name: string): string => name.replace(/[A-Z]/g, (big) => `_${big.toLowerCase()}`);
  return Object.fromEntries(Object.entries(check).map(([name, value]) => [snake(name), value]));
}
