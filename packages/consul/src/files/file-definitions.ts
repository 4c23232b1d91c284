/** Reads one service or check of a file: first into the form that the HTTP API takes, then like a request. */
import { isDeepStrictEqual } from "node:util";
import { parseAddress, parseIp } from "@caucus/base";
import { checksProblem, registrationProblem, TIME_MS_MAX } from "@caucus/kv";
import {
  argsProblem,
  type Check,
  checkTypeOf,
  newCheck,
  type Registration,
  SCRIPT_INTERVAL_MS_MIN,
  withArgs,
} from "@caucus/registry";
import { invalid, quote } from "@caucus/server/http";
import { blocksOf, HclBlock, type HclValue } from "../parse-hcl.ts";
import { checkedId, readCheck, readRegistration, required } from "../writes/definitions.ts";
import { Fields, keyOf, textsOf } from "../writes/fields.ts";

/** The settings of the checks that Caucus does not run. */
const NOT_RUN = "script docker_container_id udp h2ping os_service alias_node alias_service".split(
  " ",
);
const ARGS = ["args", "script_args"];
const KINDS = ["ttl", "http", "tcp", "grpc"];
const CONNECT_KINDS = /^(connect-proxy|(mesh|terminating|ingress|api)-gateway)$/;
/** The keys of these blocks are the user's own, so their spelling counts. */
const MAPS = ["meta", "header", "taggedaddresses"];
/** JSON has no comments, so people write them as fields. */
const COMMENT = /^(\/\/|#|_*(comments?|description|notes?)$)/i;
/** Values that Consul takes, and for which the default is safe: a check then begins as critical, or never deregisters. */
const UNUSABLE: ReadonlyMap<string, RegExp> = new Map([
  ["status", /^(?!(passing|warning|critical|unknown|)$)/],
  ["timeout", /^-/],
  ["deregistercriticalserviceafter", /^-/],
]);
/** How many results in a row a check can wait for at any state level. */
const RESULTS_MAX = 1_000;

export interface FileReport {
  /** V34: without this, no command is read. */
  readonly allowsScripts: boolean;
  /** For a reading that costs nobody an answer. */
  note(text: string): void;
  /** V31: for what Consul's clients would get, and ours don't. */
  differs(text: string): void;
  /** For a mistake after which the rest of the definition can still be read. Others are thrown. */
  mistake(text: string): void;
  /** For a mistake by which nothing is lost. A reload refuses it, as Consul does, but nothing becomes critical. */
  harmlessMistake(text: string): void;
}

/**
 * Undefined for a proxy or gateway. Several of its checks may have one id.
 * @throws CaucusError `invalid_argument`
 */
export function serviceIn(block: HclBlock, report: FileReport): Registration | undefined {
  if (CONNECT_KINDS.test(textAt(block, "kind"))) {
    report.differs(
      `the service ${quote(textAt(block, "name"))} is ignored, because it is a proxy or gateway of Connect`,
    );
    return undefined;
  }
  const items = withoutComments(block, report).filter(([name]) => !/^checks?$/i.test(name));
  const { ports, weights, ...own } = objectOf(items);
  const checks = definitionsAt(block, "check").map((each) => checkObjectOf(each, report));
  // A file's default for each weight is 1, and a request's is 0.
  const body = {
    ...own,
    ...portOf(ports, own, report),
    checks,
    weights: typeof weights === "object" ? { passing: 1, warning: 1, ...weights } : weights,
  };
  const fields = fieldsOf("service", body, report);
  const connect = fields.object("Connect");
  const subject = `of the service ${quote(textAt(block, "name"))}`;
  if (connect !== undefined) report.differs(`"connect" ${subject} is ignored`);
  if (fields.text("SocketPath") !== "") report.differs(`"socket_path" ${subject} is ignored`);
  for (const name of ["Native", "SidecarService"]) connect?.take(name);
  if (connect?.take("Proxy") !== undefined)
    report.harmlessMistake('"proxy" of "connect" is unknown');
  connect?.finish();
  fields.passOver("Proxy");
  const read: Check[] = [];
  const registration = readRegistration(fields, (given, id, name) => {
    const check = checkIn(given, id, name, report);
    read.push(check);
    return check;
  });
  if (read.length < checks.length) report.harmlessMistake("a check is empty");
  const service = withReachableAddress(registration, report);
  const problem = registrationProblem(service);
  if (problem !== undefined) throw invalid(problem);
  return { ...service, checks: read };
}

/** Since 1.22, a service of Consul may have several named ports. Clients that know only one get the default. */
function portOf(ports: unknown, own: Record<string, unknown>, report: FileReport): object {
  const all = new Fields("a service", { ports }).objects("Ports").map((fields) => {
    const [name, port] = [required(fields, "Name"), fields.number("Port")];
    const isDefault = fields.boolean("Default");
    fields.finish();
    return { name, port, isDefault };
  });
  if (all.length === 0) return {};
  if (own["port"]) throw invalid("a service has either port or ports, not both");
  const [chosen, ...more] = all.filter(({ isDefault }) => isDefault);
  if (chosen === undefined || chosen.port === 0 || more.length > 0)
    throw invalid("exactly one of ports must have default = true, and a port");
  report.differs(
    `the service ${quote(own["name"])} has only its default port, without a name; define a service for each other one of "ports"`,
  );
  return { port: chosen.port };
}

/** A check outside of a service. @throws CaucusError `invalid_argument` */
export function loneCheckIn(block: HclBlock, report: FileReport): Check {
  const fields = fieldsOf("check", checkObjectOf(block, report), report);
  fields.text("ServiceID");
  const id = fields.text("CheckID");
  const name = id === "" ? required(fields, "Name") : fields.text("Name") || id;
  const check = checkIn(fields, id || name, name, report);
  const problem = checksProblem([check]);
  if (problem !== undefined) throw invalid(problem);
  return check;
}

/** Consul puts those of the plural first, which decides the numbers in the ids of checks. */
export function definitionsAt({ items }: HclBlock, kind: "service" | "check"): HclBlock[] {
  return [`${kind}s`, kind]
    .flatMap((wanted) => items.filter(([name]) => name.toLowerCase() === wanted))
    .flatMap(([, value]) => {
      // A null among the checks of a service is an empty check.
      const blocks = blocksOf(
        Array.isArray(value) ? value.map((each) => each ?? new HclBlock()) : value,
      );
      if (blocks === undefined) throw invalid(`a ${kind} must be a block`);
      return blocks;
    });
}

/** Empty unless the block has a text of that name. It works also on a block with mistakes. */
export function textAt({ items }: HclBlock, name: string): string {
  const [, value] = items.findLast(([given]) => keyOf(given) === keyOf(name)) ?? [];
  return typeof value === "string" ? value : "";
}

/** Whether a block with an unknown name has a setting that only checks have. */
export function isLikeCheck({ items }: HclBlock): boolean {
  const keys = [...NOT_RUN, ...ARGS, ...KINDS, "interval", "service_id"].map(keyOf);
  return items.some(([name]) => keys.includes(keyOf(name)));
}

function fieldsOf(kind: string, body: object, report: FileReport): Fields {
  return new Fields(`a ${kind}`, body, {
    ignored: (name) => report.note(`${quote(name)} of a ${kind} is ignored`),
    unknown: (name) => report.mistake(`${quote(name)} is unknown`),
  });
}

function withoutComments({ items }: HclBlock, report: FileReport, own?: string): HclBlock["items"] {
  return items.filter(([name, value]) => {
    const isComment = typeof value === "string" && COMMENT.test(name) && keyOf(name) !== own;
    if (isComment) report.harmlessMistake(`${quote(name)} is unknown`);
    return !isComment;
  });
}

/** Blocks of one name are merged. Of other values, the last counts. As in Consul, null is a default value. */
function objectOf(items: HclBlock["items"], isMap = false): Record<string, unknown> {
  const groups = new Map<string, { name: string; values: HclValue[] }>();
  for (const [name, value] of items) {
    const key = isMap ? name : keyOf(name);
    const group = groups.get(key) ?? { name, values: [] };
    if (group.name !== name && !isDeepStrictEqual(group.values, [value]))
      throw invalid(`${quote(group.name)} is given again as ${quote(name)}`);
    if (group.name === name) group.values.push(value);
    groups.set(key, group);
  }
  const plain = (key: string, values: readonly HclValue[]): unknown => {
    const blocks = blocksOf(values.flat()) ?? [];
    if (blocks.length > 0 && !isMap && key === "ports")
      return blocks.map((each) => objectOf(each.items));
    if (blocks.length > 0)
      return objectOf(
        blocks.flatMap((each) => each.items),
        !isMap && MAPS.includes(key),
      );
    const last = values.at(-1);
    if (!Array.isArray(last)) return last ?? (isMap ? "" : undefined);
    // Some languages write an empty map as an empty list.
    const isBlock = !isMap && [...MAPS, "connect", "weights"].includes(key);
    return isBlock && last.length === 0 ? undefined : last.map((each) => each ?? "");
  };
  return Object.fromEntries(
    [...groups]
      .map(([key, { name, values }]) => [isMap ? name : name.toLowerCase(), plain(key, values)])
      .filter(([, value]) => value !== undefined),
  );
}

/** A file calls the id of a check `id`, and a request `CheckID`. */
function checkObjectOf(block: HclBlock, report: FileReport): object {
  const items = withoutComments(block, report, "notes").filter(([name, value]) => {
    const isUnusable = typeof value === "string" && UNUSABLE.get(keyOf(name))?.test(value) === true;
    if (isUnusable) report.note(`${quote(name)} of a check is ignored, as it is ${quote(value)}`);
    return !isUnusable;
  });
  const { id, ...others } = objectOf(items);
  return id === undefined ? others : { CheckID: id, ...others };
}

/** Consul takes the address of all interfaces in a file, though not in a request. */
function withReachableAddress(service: Registration, { note }: FileReport): Registration {
  const { address } = service;
  const { host = address, port = 0 } =
    parseAddress(address) ?? parseAddress(`${address}:0`, 0) ?? {};
  if (!parseIp(host)?.every((octet) => octet === 0)) return service;
  note(`the address ${quote(address)} is replaced by that of the node`);
  return { ...service, address: "", port: service.port || port };
}

/** More would need state level 13, and a file must work at any level. */
function withinLimits(check: Check, { differs }: FileReport): Check {
  const limited = {
    ...check,
    removeAfterMs: Math.min(check.removeAfterMs, TIME_MS_MAX),
    successesToPass: Math.min(check.successesToPass, RESULTS_MAX),
    failuresToWarn: Math.min(check.failuresToWarn, RESULTS_MAX),
    failuresToFail: Math.min(check.failuresToFail, RESULTS_MAX),
  };
  if (!isDeepStrictEqual(limited, check))
    differs(
      `the check ${quote(check.id)} is limited to 14 days until a deregistration, and to ${RESULTS_MAX} results in a row`,
    );
  return limited;
}

/** Leaving out a check that can't be run would make its instance look healthier than it may be. */
function checkIn(fields: Fields, id: string, name: string, report: FileReport): Check {
  const isSet = (value: unknown): boolean => [value ?? []].flat().some(Boolean);
  const setting = NOT_RUN.find((each) => isSet(fields.take(each)));
  const given = ARGS.map((each) => fields.take(each));
  const args = given.find(isSet);
  const hasOtherKind = setting !== undefined || KINDS.some((each) => fields.has(each));
  if (args === undefined && given.some(Array.isArray) && !hasOtherKind)
    throw invalid(`the check ${quote(id)} has empty args; they must begin with a program`);
  if (setting === undefined && (args === undefined || report.allowsScripts)) {
    const check = withinLimits(readCheck(fields, id, name, args !== undefined), report);
    return args === undefined ? check : withCommand(check, textsOf("args", args), report);
  }
  const output =
    setting === undefined
      ? "Caucus runs a check with args only if its node has --local-script-checks"
      : `Caucus does not run a check with ${setting}; replace it with one of HTTP, TCP, gRPC or args, or send heartbeats to one with a TTL`;
  report.differs(`the check ${quote(id)} counts as critical. ${output}`);
  return newCheck({ id: checkedId(id), name, type: "manual", notes: fields.text("Notes"), output });
}

/** As in Consul, a check that also has a target in the network probes only that. */
function withCommand(check: Check, args: readonly string[], { note }: FileReport): Check {
  if (checkTypeOf(check) !== "script") {
    note(`"args" of the check ${quote(check.id)} is ignored, as it has ${check.type}`);
    return check;
  }
  const problem = argsProblem(args);
  if (problem !== undefined) throw invalid(problem);
  const intervalMs = Math.max(check.intervalMs, SCRIPT_INTERVAL_MS_MIN);
  return withArgs({ ...check, intervalMs }, args);
}
