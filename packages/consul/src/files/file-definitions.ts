/** Reads one service or check of a file: first into the form that the HTTP API takes, then like a request. */
import { parseAddress } from "@caucus/base";
import { type Check, newCheck, type Registration, registrationProblem } from "@caucus/registry";
import { checksProblem } from "@caucus/registry/internal";
import { invalid, quote } from "@caucus/server/internal/http";
import { blocksOf, type HclBlock, type HclValue } from "../hcl/parse-hcl.ts";
import { checkedId, readCheck, readRegistration, required } from "../writes/definitions.ts";
import { Fields, keyOf } from "../writes/fields.ts";

/** The settings of the checks that Caucus does not run. */
const NOT_RUN =
  "args script script_args docker_container_id udp h2ping os_service alias_node alias_service".split(
    " ",
  );
const CONNECT_KINDS = /^(connect-proxy|(mesh|terminating|ingress|api)-gateway)$/;
/** The keys of these blocks are the user's own, so their spelling counts. */
const MAPS = ["meta", "header", "taggedaddresses"];

export interface FileReport {
  warn(text: string): void;
  /** For a mistake after which the rest of the definition can still be read. Others are thrown. */
  mistake(text: string): void;
}

/** Undefined for a proxy or gateway. @throws CaucusError `invalid_argument` */
export function serviceIn(block: HclBlock, report: FileReport): Registration | undefined {
  if (CONNECT_KINDS.test(textAt(block, "kind"))) {
    report.warn(
      `the service ${quote(textAt(block, "name"))} is ignored, because it is a proxy or gateway of Connect`,
    );
    return undefined;
  }
  const { weights, ...own } = objectOf(block.items.filter(([name]) => !/^checks?$/i.test(name)));
  const checks = definitionsAt(block, "check").map(checkObjectOf);
  // A file's default for each weight is 1, and a request's is 0.
  const body = {
    ...own,
    checks,
    weights: typeof weights === "object" ? { passing: 1, warning: 1, ...weights } : weights,
  };
  const fields = fieldsOf("service", body, report);
  const connect = fields.object("Connect");
  if (connect !== undefined) report.warn('"connect" of a service is ignored');
  for (const name of ["Native", "SidecarService"]) connect?.take(name);
  connect?.finish();
  fields.passOver("Proxy SocketPath Ports");
  const service = withoutPortInAddress(
    readRegistration(fields, (check, id, name) => checkIn(check, id, name, report)),
  );
  if (service.checks.length < checks.length)
    report.mistake("a check is empty, or has the id of another");
  const problem = registrationProblem(service);
  if (problem !== undefined) throw invalid(problem);
  return service;
}

/** A check outside of a service. @throws CaucusError `invalid_argument` */
export function loneCheckIn(block: HclBlock, report: FileReport): Check {
  const fields = fieldsOf("check", checkObjectOf(block), report);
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
      const blocks = blocksOf(value);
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
  const keys = [...NOT_RUN, "ttl", "interval", "http", "tcp", "grpc", "service_id"].map(keyOf);
  return items.some(([name]) => keys.includes(keyOf(name)));
}

function fieldsOf(kind: string, body: object, report: FileReport): Fields {
  return new Fields(`a ${kind}`, body, {
    ignored: (name) => report.warn(`${quote(name)} of a ${kind} is ignored`),
    unknown: (name) => report.mistake(`${quote(name)} is unknown`),
  });
}

/** Blocks of one name are merged. Of other values, the last counts. */
function objectOf(items: HclBlock["items"], isMap = false): Record<string, unknown> {
  const groups = new Map<string, { name: string; values: HclValue[] }>();
  for (const [name, value] of items) {
    const key = isMap ? name : keyOf(name);
    const group = groups.get(key) ?? { name, values: [] };
    if (group.name !== name) throw invalid(`${quote(group.name)} is given again as ${quote(name)}`);
    group.values.push(value);
    groups.set(key, group);
  }
  const plain = (key: string, values: readonly HclValue[]): unknown => {
    const blocks = blocksOf(values.flat()) ?? [];
    if (blocks.length > 0)
      return objectOf(
        blocks.flatMap((each) => each.items),
        !isMap && MAPS.includes(key),
      );
    return values.at(-1);
  };
  return Object.fromEntries(
    [...groups].map(([key, { name, values }]) => [
      isMap ? name : name.toLowerCase(),
      plain(key, values),
    ]),
  );
}

/** A file calls the id of a check `id`, and a request `CheckID`. */
function checkObjectOf({ items }: HclBlock): object {
  const { id, ...others } = objectOf(items);
  return id === undefined ? others : { CheckID: id, ...others };
}

/** Consul stores any text as an address. Here it must be a host, since DNS answers with it. */
function withoutPortInAddress(service: Registration): Registration {
  const { host: address, port } = parseAddress(service.address) ?? {};
  if (address === undefined || port === undefined) return service;
  if (service.port === 0 || service.port === port) return { ...service, address, port };
  throw invalid(`address has the port ${port}, but port is ${service.port}`);
}

/** Leaving out a check that can't be run would make its instance look healthier than it may be. */
function checkIn(fields: Fields, id: string, name: string, { warn }: FileReport): Check {
  const setting = NOT_RUN.find((each) => [fields.take(each) ?? []].flat().some(Boolean));
  if (setting === undefined) return readCheck(fields, id, name);
  const output = `Caucus does not run a check with ${setting}; replace it with one of HTTP, TCP or gRPC, or send heartbeats to one with a TTL`;
  warn(`the check ${quote(id)} counts as critical. ${output}`);
  return newCheck({ id: checkedId(id), name, type: "manual", notes: fields.text("Notes"), output });
}
