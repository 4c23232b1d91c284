/** An instance as the API and the configuration file describe it. */
import { CaucusError } from "@caucus/base";
import {
  CHECK_STATUSES,
  type Check,
  type CheckStatus,
  type Registration,
  registrationProblem,
} from "@caucus/kv";
import { newCheck, newRegistration } from "./definitions.ts";
import { argsProblem, SCRIPT, SCRIPT_INTERVAL_MS_MIN, withArgs } from "./script-checks.ts";

export { checkTypeOf } from "./script-checks.ts";

type Optional<Fields> = { readonly [Name in keyof Fields]?: Fields[Name] | undefined };
type Texts = Readonly<Record<string, string>>;

type GivenCheck = Optional<
  Record<"name" | "notes" | "http" | "tcp" | "grpc" | "method" | "body", string> &
    Record<"ttl_ms" | "interval_ms" | "timeout_ms" | "remove_after_ms", number> &
    Record<"successes_to_pass" | "failures_to_warn" | "failures_to_fail", number> &
    Record<"tls" | "tls_skip_verify", boolean> & {
      args: readonly string[];
      tls_server_name: string;
      headers: Texts;
      status: CheckStatus;
    }
>;

export type GivenInstance = Optional<{
  address: string;
  port: number;
  tags: readonly string[];
  meta: Texts;
  weight: number;
  warning_weight: number;
  checks: readonly GivenCheck[];
}>;

const INTERVAL_MS = 10_000;
const OF_ALL = ["name", "notes", "remove_after_ms", "status"];
const OF_SCRIPTS = [
  ...OF_ALL,
  ...["interval_ms", "timeout_ms", "successes_to_pass", "failures_to_warn", "failures_to_fail"],
];
const OF_PROBES = [...OF_SCRIPTS, "tls_skip_verify", "tls_server_name"];

/** By the field that gives a check its type: the other fields that it honours. */
const FIELDS = {
  ttl_ms: OF_ALL,
  http: [...OF_PROBES, "method", "headers", "body"],
  tcp: [...OF_PROBES, "tls"],
  grpc: [...OF_PROBES, "tls"],
  args: OF_SCRIPTS,
} as const;

/** V34: only a node's own file may name a command. */
type Source = "request" | "file";

/** @throws CaucusError `invalid_argument` for what the cluster would refuse, or a check would ignore */
export function registrationOf(
  service: string,
  id: string,
  given: GivenInstance,
  source: Source = "request",
): Registration {
  const { address, checks = [], meta = {}, port, tags } = given;
  const checkId = (at: number): string => `service:${id}${checks.length > 1 ? `:${at + 1}` : ""}`;
  const registration = {
    ...newRegistration({
      service,
      address,
      port,
      tags,
      meta: Object.entries(meta),
      passingWeight: given.weight,
      warningWeight: given.warning_weight,
      checks: checks.map((check, at) => checkOf(checkId(at), check, `check ${at + 1}`, source)),
    }),
    id,
  };
  const problem = registrationProblem(registration);
  return problem === undefined ? registration : refuse(problem);
}

function checkOf(id: string, given: GivenCheck, place: string, source: Source): Check {
  const { args } = given;
  if (args !== undefined && source !== "file")
    refuse(`${place} has args, which only the files of a node may have`);
  const named = Object.keys(given).filter((name) => given[name as keyof GivenCheck] !== undefined);
  const kinds = named.filter((name): name is keyof typeof FIELDS => Object.hasOwn(FIELDS, name));
  const [kind] = kinds;
  if (kind === undefined || kinds.length > 1) {
    const found = kinds.join(" and ") || "none";
    const last = source === "file" ? "tcp, grpc and args" : "tcp and grpc";
    return refuse(`${place} must have one of ttl_ms, http, ${last}, but has ${found}`);
  }
  const foreign = named.find((name) => name !== kind && !FIELDS[kind].includes(name));
  if (foreign !== undefined) refuse(`${place} has ${kind}, so it can't have ${foreign}`);
  if (!CHECK_STATUSES.includes(given.status ?? "critical")) {
    refuse(`${place}: status must be one of ${CHECK_STATUSES.join(", ")}`);
  }
  if (given.timeout_ms === 0) refuse(`${place}: timeout_ms must be at least 1, not 0`);
  const problem = args && argsProblem(args);
  if (problem !== undefined) refuse(`${place}: ${problem}`);
  if (args !== undefined && (given.interval_ms ?? INTERVAL_MS) < SCRIPT_INTERVAL_MS_MIN)
    refuse(`${place} has args, so interval_ms must be at least ${SCRIPT_INTERVAL_MS_MIN}`);
  const usesTls = given.tls === true || /^https:/i.test(given.http ?? "");
  if (!usesTls && (given.tls_skip_verify === true || given.tls_server_name)) {
    refuse(`${place} has options of TLS, so it needs ${kind === "http" ? "https://" : "tls"}`);
  }
  const check = newCheck({
    id,
    name: given.name,
    notes: given.notes,
    status: given.status,
    type: kind === "ttl_ms" || kind === "args" ? "ttl" : kind,
    target: args ? SCRIPT.target : (given.http ?? given.tcp ?? given.grpc),
    intervalMs: given.ttl_ms ?? given.interval_ms ?? INTERVAL_MS,
    timeoutMs: given.timeout_ms,
    method: given.method,
    headers: Object.entries(given.headers ?? {}),
    body: given.body,
    usesTls: given.tls,
    skipsVerification: given.tls_skip_verify,
    serverName: given.tls_server_name,
    successesToPass: given.successes_to_pass,
    failuresToWarn: given.failures_to_warn,
    failuresToFail: given.failures_to_fail,
  });
  // A time that is too short is refused, where Consul's dialect rounds it up.
  return { ...(args ? withArgs(check, args) : check), removeAfterMs: given.remove_after_ms ?? 0 };
}

function refuse(message: string): never {
  throw new CaucusError("invalid_argument", message, { outcome: "not_applied" });
}
