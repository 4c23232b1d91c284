/** Reads Consul's definitions of services and checks. The registry judges their values. */
import {
  type Check,
  type CheckStatus,
  newCheck,
  newRegistration,
  type Registration,
} from "@caucus/registry";
import { invalid, quote } from "../../../schemas/key-value-input.ts";
import { NODE_MAINTENANCE, PRESENCE_CHECK, SERVICE_MAINTENANCE } from "../reads/records.ts";
import { NO_CONNECT, NO_SCOPES } from "../refusals.ts";
import { Fields, textsOf } from "./fields.ts";

/** As JSON, a definition takes several times the bytes that the registry allows it. */
export const DEFINITION_BYTES_MAX: number = 128 * 1_024;

const STATUSES: readonly string[] = ["passing", "warning", "critical"] satisfies CheckStatus[];

/** Takes all but the name and the checks. In the catalog, clients send weights of 0 for none. */
export function readService(
  fields: Fields,
  service: string,
  of: "agent" | "catalog",
): Registration {
  fields.refuse("Kind Proxy", NO_CONNECT);
  const connect = fields.object("Connect");
  // Even an empty one asks for a proxy.
  if (connect?.take("SidecarService") !== undefined || connect?.isEmpty === false)
    throw invalid(`Connect must be empty: ${NO_CONNECT}`);
  fields.refuse("SocketPath Locality Ports", "it is not supported");
  refuseScopes(fields);
  const given = fields.object("Weights");
  const weights = of === "catalog" && given?.isEmpty === true ? undefined : given;
  const registration = newRegistration({
    ...{ service, id: fields.text("ID"), address: fields.text("Address") },
    ...{ port: fields.number("Port"), tags: fields.texts("Tags"), meta: fields.pairs("Meta") },
    passingWeight: weights?.number("Passing"),
    warningWeight: weights?.number("Warning"),
    allowsTagOverride: fields.boolean("EnableTagOverride"),
    taggedAddresses: fields.entries("TaggedAddresses").map(([tag, value]) => {
      const place = new Fields("a tagged address", value);
      const tagged = { tag, address: place.text("Address"), port: place.number("Port") };
      place.finish();
      return tagged;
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
  fields.refuse("Token", "send it as X-Consul-Token");
}

/** `Check` and `Checks` together, without the empty ones. */
export function checksIn(fields: Fields): Fields[] {
  return [fields.object("Check") ?? [], fields.objects("Checks")]
    .flat()
    .filter((check) => !check.isEmpty);
}

/** A check that the node runs. Takes all the other fields. */
export function readCheck(fields: Fields, id: string, name: string): Check {
  fields.refuse(
    "Args ScriptArgs Script Shell DockerContainerID",
    "checks that run commands are not supported; let the command send heartbeats to a TTL check",
  );
  fields.refuse(
    "UDP H2PING H2PingUseTLS OSService AliasNode AliasService",
    "only TTL, HTTP, TCP and GRPC checks are supported",
  );
  fields.refuse("OutputMaxSize", "the limit of a check's output is fixed");
  refuseScopes(fields);
  // No check follows redirects.
  fields.boolean("DisableRedirects");
  const check = newCheck({
    ...{ id: checkedId(id), name, notes: fields.text("Notes"), status: statusIn(fields) },
    ...readProbe(fields),
    removeAfterMs: fields.durationMs("DeregisterCriticalServiceAfter"),
    successesToPass: fields.number("SuccessBeforePassing"),
    failuresToWarn: fields.number("FailuresBeforeWarning"),
    failuresToFail: fields.number("FailuresBeforeCritical"),
  });
  fields.finish();
  return check;
}

function readProbe(fields: Fields): Pick<Check, "type"> & Partial<Check> {
  const [ttlMs, intervalMs] = [fields.durationMs("TTL"), fields.durationMs("Interval")];
  const targets = (["http", "tcp", "grpc"] as const)
    .map((type) => ({ type, target: fields.text(type.toUpperCase()) }))
    .filter(({ target }) => target !== "");
  const [probe] = targets;
  if (targets.length + (ttlMs > 0 ? 1 : 0) !== 1) {
    throw invalid("a check must have exactly one of TTL, HTTP, TCP and GRPC");
  }
  if ((probe === undefined) !== (intervalMs === 0)) {
    throw invalid("a check must have an Interval with HTTP, TCP or GRPC, and none with TTL");
  }
  const type: Check["type"] = probe?.type ?? "ttl";
  const given = {
    ...{ type, target: probe?.target ?? "", intervalMs: ttlMs + intervalMs },
    skipsVerification: fields.boolean("TLSSkipVerify"),
    serverName: fields.text("TLSServerName"),
    usesTls: (type === "tcp" || type === "grpc") && fields.boolean(`${type.toUpperCase()}UseTLS`),
  } as const;
  const timeoutMs = fields.durationMs("Timeout");
  const request = type === "http" ? readRequest(fields) : {};
  fields.refuse(
    "TCPUseTLS GRPCUseTLS Method Header Body",
    `it does not concern a check by ${type}`,
  );
  return { ...given, ...request, timeoutMs: type === "ttl" ? 0 : timeoutMs };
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
