/** Reads Consul's definitions of services and checks. The registry judges their values. */

import { INTERVAL_MS_MIN, TIME_MS_MAX } from "@caucus/kv";
import {
  type Check,
  type CheckStatus,
  newCheck,
  newRegistration,
  type Registration,
  SCRIPT,
} from "@caucus/registry";
import { invalid, quote } from "@caucus/server/http";
import { NO_CONNECT, NO_SCOPES } from "../calls/refusals.ts";
import { NODE_MAINTENANCE, PRESENCE_CHECK, SERVICE_MAINTENANCE } from "../reads/records.ts";
import { Fields, textsOf } from "./fields.ts";

/** As JSON, a definition takes several times the bytes that the registry allows it. */
export const DEFINITION_BYTES_MAX: number = 512 * 1_024;

const STATUSES: readonly string[] = ["passing", "warning", "critical"] satisfies CheckStatus[];

/** A service of the node itself, with its checks. Takes all fields. */
export function readRegistration(fields: Fields, read: typeof readCheck = readCheck): Registration {
  const registration = readService(fields, required(fields, "Name"), "agent");
  const { id, service } = registration;
  const checks = checksIn(fields).map((check, at, all) => {
    const usualId = all.length === 1 ? `service:${id}` : `service:${id}:${at + 1}`;
    const checkId = check.text("CheckID") || usualId;
    return read(check, checkId, check.text("Name") || `Service '${service}' check`);
  });
  fields.finish();
  // Of two checks with one id, Consul keeps the later.
  return { ...registration, checks: [...new Map(checks.map((each) => [each.id, each])).values()] };
}

/** Takes all but the name and the checks. In the catalog, clients send weights of 0 for none. */
export function readService(
  fields: Fields,
  service: string,
  of: "agent" | "catalog",
): Registration {
  if (!["", "typical"].includes(fields.text("Kind")))
    throw invalid(`Kind must be empty: ${NO_CONNECT}`);
  fields.refuse("Proxy", NO_CONNECT);
  const connect = fields.object("Connect");
  // Even an empty one asks for a proxy.
  if (connect?.take("SidecarService") !== undefined || connect?.isEmpty === false)
    throw invalid(`Connect must be empty: ${NO_CONNECT}`);
  fields.refuse("SocketPath", "it is not supported");
  fields.refuse("Ports", "an instance has one Port, so register an instance for each");
  // Only a service mesh goes by it.
  fields.passOver("Locality");
  refuseScopes(fields);
  const given = fields.object("Weights");
  const weights = of === "catalog" && given?.isEmpty === true ? undefined : given;
  const registration = newRegistration({
    service,
    id: fields.text("ID"),
    address: fields.text("Address"),
    port: fields.number("Port"),
    tags: fields.texts("Tags"),
    meta: fields.pairs("Meta"),
    passingWeight: weights?.number("Passing"),
    warningWeight: weights?.number("Warning"),
    allowsTagOverride: fields.boolean("EnableTagOverride"),
    taggedAddresses: fields.entries("TaggedAddresses").flatMap(([tag, value]) => {
      const place = new Fields("a tagged address", value ?? {});
      const tagged = { tag, address: place.text("Address"), port: place.number("Port") };
      place.finish();
      return tagged.address === "" ? [] : [tagged];
    }),
  });
  weights?.finish();
  return registration;
}

export function refuseScopes(fields: Fields): void {
  for (const name of ["Namespace", "Partition", "PeerName"]) {
    if (!["", "default"].includes(fields.text(name)))
      throw invalid(`${name} must be empty: ${NO_SCOPES}`);
  }
  // Consul, too, goes only by the token of the request.
  fields.passOver("Token");
}

/** `Check` and `Checks` together, without the empty ones. */
export function checksIn(fields: Fields): Fields[] {
  return [fields.object("Check") ?? [], fields.objects("Checks")]
    .flat()
    .filter((check) => !check.isEmpty);
}

/** A check that the node runs. Takes all the other fields. The reader of a file takes `args` before. */
export function readCheck(fields: Fields, id: string, name: string, hasArgs = false): Check {
  fields.refuse(
    "Args ScriptArgs Script DockerContainerID",
    "checks that run commands are taken only from a node's own files, with --local-script-checks",
  );
  fields.refuse(
    "UDP H2PING OSService AliasNode AliasService",
    "only TTL, HTTP, TCP and GRPC checks are supported",
  );
  fields.passOver("Shell H2PingUseTLS OutputMaxSize ServiceID");
  refuseScopes(fields);
  const count = (field: string): number => Math.max(0, fields.number(field));
  const check = newCheck({
    id: checkedId(id),
    name,
    notes: fields.text("Notes"),
    status: statusIn(fields),
    ...readProbe(fields, hasArgs),
    followsRedirects: !fields.boolean("DisableRedirects"),
    removeAfterMs: fields.durationMs("DeregisterCriticalServiceAfter"),
    successesToPass: count("SuccessBeforePassing"),
    failuresToWarn: count("FailuresBeforeWarning"),
    failuresToFail: count("FailuresBeforeCritical"),
  });
  fields.finish();
  return check;
}

function readProbe(fields: Fields, hasArgs: boolean): Pick<Check, "type"> & Partial<Check> {
  const [ttlMs, intervalMs] = [fields.durationMs("TTL"), fields.durationMs("Interval")];
  const targets = (["http", "tcp", "grpc"] as const)
    .map((type) => ({ type, target: fields.text(type.toUpperCase()) }))
    .filter(({ target }) => target !== "");
  // Of several targets, Consul runs the first in this order.
  const probe = targets[0] ?? (hasArgs ? SCRIPT : undefined);
  const kinds = hasArgs ? "args, HTTP, TCP" : "HTTP, TCP";
  if ((probe === undefined) === (ttlMs === 0)) {
    throw invalid(`a check must have either TTL, or one of ${kinds} and GRPC`);
  }
  if ((probe === undefined) !== (intervalMs === 0)) {
    throw invalid(`a check must have an Interval with ${kinds} or GRPC, and none with TTL`);
  }
  const type: Check["type"] = probe?.type ?? "ttl";
  const given = {
    type,
    target: probe === undefined ? "" : targetOf(probe.target, type),
    intervalMs: ttlMs || clamped(intervalMs),
    skipsVerification: fields.boolean("TLSSkipVerify"),
    serverName: fields.text("TLSServerName"),
    usesTls: (type === "tcp" || type === "grpc") && fields.boolean(`${type.toUpperCase()}UseTLS`),
  } as const;
  const timeoutMs = Math.min(fields.durationMs("Timeout"), TIME_MS_MAX);
  const request = type === "http" ? readRequest(fields) : {};
  fields.passOver("TCPUseTLS GRPCUseTLS Method Header Body");
  return { ...given, ...request, timeoutMs: probe === undefined ? 0 : timeoutMs };
}

/**
 * As in Go, a target without a host means this one, and the path of a URL may have spaces. Clients whose
 * address is a URL make their `host:port` of it, so a scheme there is dropped.
 */
function targetOf(given: string, type: Check["type"]): string {
  if (type !== "http")
    return given.replace(/^[a-z][\w+.-]*:\/\//i, "").replace(/^:(?=\d)/, "localhost:");
  return given
    .replace(/^(https?:\/\/):(?=\d+(?:[/?#]|$))/i, "$1localhost:")
    .replace(/(?<=[^/]\/)[^/].*/s, (path) => path.replaceAll(" ", "%20"));
}

/** Consul raises an interval that is too short to a second. One that is too long only adds probes. */
function clamped(intervalMs: number): number {
  return intervalMs < INTERVAL_MS_MIN ? 1_000 : Math.min(intervalMs, TIME_MS_MAX);
}

function readRequest(fields: Fields): Pick<Check, "body" | "headers" | "method"> {
  const headers = fields
    .entries("Header")
    .flatMap(([name, values]) =>
      textsOf("a header", values).map((value) => [name, value] as const),
    );
  return { headers, method: fields.text("Method"), body: fields.text("Body") };
}

/** Critical if it is missing. */
export function statusIn(fields: Fields, fallback = "critical"): CheckStatus {
  const status = fields.text("Status") || fallback;
  // Old versions of Consul had this status, and do not count it as passing.
  if (status === "unknown") return "critical";
  if (STATUSES.includes(status)) return status as CheckStatus;
  throw invalid(`Status must be one of ${STATUSES.join(", ")}, not ${quote(status)}`);
}

export function checkedId(id: string): string {
  const isReserved =
    id === PRESENCE_CHECK || id === NODE_MAINTENANCE || id.startsWith(SERVICE_MAINTENANCE);
  if (isReserved)
    throw invalid(`the id ${quote(id)} is reserved for a check that Caucus shows itself`);
  return id;
}

export function required(fields: Fields, name: string): string {
  const text = fields.text(name);
  if (text === "") throw invalid(`${name} is missing`);
  return text;
}
