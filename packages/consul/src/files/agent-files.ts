/** Reads the services and checks in the files of a Consul agent. Every other setting is ignored, and named. */
import { CaucusError } from "@caucus/base";
import { type Check, newCheck, type Registration, registrationProblem } from "@caucus/registry";
import { checksProblem } from "@caucus/registry/internal";
import { invalid, quote } from "@caucus/server/internal/http";
import { blocksOf, HclBlock, type HclValue, parseHcl } from "../hcl/parse-hcl.ts";
import { checkedId, readCheck, readRegistration, required } from "../writes/definitions.ts";
import { Fields } from "../writes/fields.ts";

export interface AgentFile {
  readonly name: string;
  readonly text: string;
}

export interface AgentFiles {
  readonly services: readonly Registration[];
  /** Of the node. */
  readonly checks: readonly Check[];
  /** Each begins with the name of its file. */
  readonly warnings: readonly string[];
}

/** The settings of the checks that Caucus does not run. */
const NOT_RUN = [
  "args",
  "script",
  "script_args",
  "docker_container_id",
  "udp",
  "h2ping",
  "os_service",
  "alias_node",
  "alias_service",
];

type Warn = (text: string) => void;
interface LoneCheck {
  readonly serviceId: string;
  readonly check: Check;
  readonly warn: Warn;
}

/** Of two services or checks with one id, the later counts. @throws CaucusError `invalid_argument` */
export function readAgentFiles(files: readonly AgentFile[]): AgentFiles {
  const services = new Map<string, Registration>();
  const lone = new Map<string, LoneCheck>();
  const warnings: string[] = [];
  for (const { name, text } of files) {
    const warn: Warn = (what) => void warnings.push(`${name}: ${what}`);
    try {
      for (const [setting, value] of parseHcl(text).items) {
        const [, kind] = /^(service|check)s?$/.exec(setting.toLowerCase()) ?? [];
        if (kind === undefined) warn(`${quote(setting)} is ignored`);
        for (const fields of kind === undefined ? [] : fieldsOf(kind, value, warn)) {
          const found = kind === "service" ? serviceIn(fields, warn) : loneCheckIn(fields, warn);
          if (found === undefined) continue;
          if ("check" in found) lone.set(found.check.id, found);
          else services.set(found.id, found);
        }
      }
    } catch (thrown) {
      throw invalid(`${name}: ${CaucusError.from(thrown).message}`);
    }
  }
  const checks: Check[] = [];
  for (const { check, serviceId, warn } of lone.values()) {
    const service = services.get(serviceId);
    if (serviceId === "") checks.push(check);
    else if (service === undefined)
      warn(`the check ${quote(check.id)} is ignored, because no file has its service`);
    else
      services.set(serviceId, {
        ...service,
        checks: [...service.checks.filter(({ id }) => id !== check.id), check],
      });
  }
  const problem = [checksProblem(checks), ...[...services.values()].map(registrationProblem)].find(
    Boolean,
  );
  if (problem !== undefined) throw invalid(problem);
  return { services: [...services.values()], checks, warnings };
}

function fieldsOf(kind: string, value: HclValue, warn: Warn): Fields[] {
  const blocks = blocksOf(value);
  if (blocks === undefined) throw invalid(`a ${kind} must be a block`);
  const ignore = (name: string): void => warn(`${quote(name)} of a ${kind} is ignored`);
  return blocks.map((block) => new Fields(`a ${kind}`, objectOf([block]), ignore));
}

/** Blocks of one name are merged, except for checks, which all go to `checks`. */
function objectOf(blocks: readonly HclBlock[], isService = true): object {
  const byName = new Map<string, HclValue[]>();
  for (const [given, value] of blocks.flatMap(({ items }) => items)) {
    const name = isService && /^checks?$/i.test(given) ? "checks" : given;
    byName.set(name, [...(byName.get(name) ?? []), value]);
  }
  const plain = (name: string, values: readonly HclValue[]): unknown => {
    const inner = values.flat().filter((each) => each instanceof HclBlock);
    if (inner.length === 0) return values.at(-1);
    return isService && name === "checks" ? inner.map(checkObjectOf) : objectOf(inner, false);
  };
  return Object.fromEntries([...byName].map(([name, values]) => [name, plain(name, values)]));
}

/** In a file, the id of a service's check may also be called `id`. */
function checkObjectOf(block: HclBlock): object {
  const { id, ...others } = objectOf([block], false) as Record<string, unknown>;
  return id === undefined ? others : { CheckID: id, ...others };
}

function serviceIn(fields: Fields, warn: Warn): Registration | undefined {
  if (!["", "typical"].includes(fields.text("Kind"))) {
    warn(
      `the service ${quote(fields.text("Name"))} is ignored, because it is a proxy or gateway of Connect`,
    );
    return undefined;
  }
  if (fields.take("Connect") !== undefined) warn('"connect" of a service is ignored');
  fields.passOver("Proxy SocketPath Ports");
  const service = readRegistration(fields, (check, id, name) => checkIn(check, id, name, warn));
  const problem = registrationProblem(service);
  if (problem !== undefined) throw invalid(`the service ${quote(service.id)}: ${problem}`);
  return service;
}

function loneCheckIn(fields: Fields, warn: Warn): LoneCheck {
  const [serviceId, id] = [fields.text("ServiceID"), fields.text("ID") || fields.text("CheckID")];
  const name = id === "" ? required(fields, "Name") : fields.text("Name") || id;
  const check = checkIn(fields, id || name, name, warn);
  const problem = checksProblem([check]);
  if (problem !== undefined) throw invalid(problem);
  return { serviceId, check, warn };
}

/** Leaving out a check that can't be run would make its instance look healthier than it may be. */
function checkIn(fields: Fields, id: string, name: string, warn: Warn): Check {
  const setting = NOT_RUN.find((each) => [fields.take(each) ?? []].flat().some(Boolean));
  if (setting === undefined) return readCheck(fields, id, name);
  const output = `Caucus does not run a check with ${setting}; replace it with one of HTTP, TCP or gRPC, or send heartbeats to one with a TTL`;
  warn(`the check ${quote(id)} counts as critical. ${output}`);
  return newCheck({ id: checkedId(id), name, type: "manual", notes: fields.text("Notes"), output });
}
