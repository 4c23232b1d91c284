/** The external nodes of a running Consul, as commands for the registry. All else is noted as left behind. */
import { CaucusError } from "@caucus/base";
import { isObject } from "@caucus/cli-base";
import { entryIn, NODE_MAINTENANCE, SERVICE_MAINTENANCE } from "@caucus/consul";
import { clipOutput, newerContentOf, nodeProblem, type RegistryCommand } from "@caucus/registry";
import type { Notes } from "../formats/notes.ts";
import type { ConsulReader, Fields } from "./consul-reader.ts";

const ANY_DATACENTER = { checkDatacenter(): void {} };

/** `level` is the state level that the new cluster holds, if any. */
export async function readCatalog(
  reader: ConsulReader,
  notes: Notes,
  level: number = Number.POSITIVE_INFINITY,
): Promise<RegistryCommand[]> {
  const allChecks = await Array.fromAsync(reader.objects("health/state/any?consistent"));
  const checksOf = Map.groupBy(allChecks, (check) => check["Node"]);
  const nodes = await Array.fromAsync(reader.objects("catalog/nodes?consistent"));
  const commands: RegistryCommand[] = [];
  const names = new Set<string>();
  for (const node of nodes) {
    const name = `${node["Node"]}`;
    const checks = checksOf.get(name) ?? [];
    // Only the servers give a node this check, when its agent joins.
    const hasAgent = checks.some((check) => check["CheckID"] === "serfHealth");
    for (const check of checks) noteProbe(check, hasAgent, notes);
    const services = await servicesOf(reader, name, hasAgent, notes);
    if (hasAgent) {
      for (const { ID: id } of services.filter((service) => service["Service"] !== "consul"))
        notes.add(
          "the services of agents; give their files to agents of Caucus with --consul-config-dir, or register them again",
          `${name}/${id}`,
        );
    } else if (names.has(name.toLowerCase()))
      notes.lose("services", "nodes whose names differ only in case", name);
    else commands.push(...withinLevel(commandsOf(node, services, checks, notes), level, notes));
    names.add(name.toLowerCase());
  }
  return commands;
}

function noteProbe(check: Fields, hasAgent: boolean, notes: Notes): void {
  const { CheckID: id, Definition: definition, Node: node, Type: type } = check;
  const {
    HTTP: http,
    ScriptArgs: args,
    TCP: tcp,
  } = isObject(definition) ? definition : ({} as Fields);
  const runsCommand = type === "script" || type === "docker" || args;
  if (hasAgent && runsCommand)
    notes.add(
      "checks that run commands; an agent runs those with args in its files if it has --local-script-checks, and the others must become TTL checks",
      `${node}/${id}`,
    );
  if (!hasAgent && (runsCommand || http || tcp))
    notes.lose(
      "services",
      "the probes of external checks, which keep their last status",
      `${node}/${id}`,
    );
}

/** Without those of Connect. */
async function servicesOf(
  reader: ConsulReader,
  node: string,
  hasAgent: boolean,
  notes: Notes,
): Promise<Fields[]> {
  const answer = await reader.json(`catalog/node/${encodeURIComponent(node)}?consistent`);
  const all = isObject(answer) && isObject(answer["Services"]) ? answer["Services"] : {};
  return Object.values(all)
    .filter(isObject)
    .filter(({ Connect: connect, ID: id, Kind: kind }) => {
      const isOfConnect = (kind && kind !== "typical") || (isObject(connect) && connect["Native"]);
      const what = "the proxies, gateways and native services of Connect";
      if (isOfConnect && hasAgent) notes.add(what, `${node}/${id}`);
      else if (isOfConnect) notes.lose("services", `of external nodes, ${what}`, `${node}/${id}`);
      return !isOfConnect;
    });
}

/** Each part is read like a body of `catalog/register`, so one that does not fit leaves the others. */
function commandsOf(
  { Address, Meta: NodeMeta, Node, TaggedAddresses: tagged }: Fields,
  services: readonly Fields[],
  checks: readonly Fields[],
  notes: Notes,
): RegistryCommand[] {
  const read = (name: string, part: Fields): ReturnType<typeof entryIn> | undefined => {
    try {
      const entry = entryIn({ Node, Address, NodeMeta, ...part }, ANY_DATACENTER);
      const problem = nodeProblem({ ...entry.node, ...EXTERNAL });
      if (problem === undefined) return entry;
      notes.lose("services", `a node with its services, because ${problem}`, name);
    } catch (thrown) {
      notes.lose(
        "services",
        `what does not fit, because ${CaucusError.from(thrown).message}`,
        name,
      );
    }
    return undefined;
  };
  const all = (id: unknown): Fields[] => checks.filter((check) => check["ServiceID"] === id);
  const of = (id: unknown): Fields[] => all(id).filter((check) => !isMaintenance(check));
  const maintenanceOf = (id: string, service: string): RegistryCommand[] =>
    all(id)
      .filter((check) => isMaintenance(check) && check["Status"] !== "passing")
      .map(({ Notes: notes }) => {
        const reason = clipOutput(`${notes || "it was in maintenance in Consul"}`);
        return { kind: "set-maintenance", node, id, service, reason };
      });
  const { node: definition } = read(`${Node}`, {}) ?? {};
  const ofNode = of("").map(
    (Check) => read(`${Node}/${Check["CheckID"]}`, { Check })?.checks[0]?.[1],
  );
  if (definition === undefined) return [];
  // Without one of its checks, a node would make its instances look healthier than they are.
  if (ofNode.includes(undefined)) {
    notes.lose(
      "services",
      "nodes with their services, because one of their checks does not fit",
      `${Node}`,
    );
    return [];
  }
  if (isObject(tagged) && Object.values(tagged).some((address) => address !== Address))
    notes.lose("services", "the tagged addresses of nodes", `${Node}`);
  const node = definition.name;
  const gossipName = Node === node ? "" : `${Node}`;
  const instances = services.flatMap(
    (Service) =>
      read(`${Node}/${Service["ID"]}`, { Service, Checks: of(Service["ID"]) })?.service ?? [],
  );
  return [
    { kind: "claim-node", definition: { ...definition, ...EXTERNAL, gossipName }, ifVersion: 0 },
    ...ofNode.flatMap((check): RegistryCommand[] =>
      check ? [{ kind: "set-check", node, id: "", service: "", checkId: check.id, check }] : [],
    ),
    ...maintenanceOf("", ""),
    ...instances.flatMap((registration): RegistryCommand[] => [
      { kind: "register-instance", node, registration, replaces: "", keepsChecks: false },
      ...maintenanceOf(registration.id, registration.service),
    ]),
  ];
}

/** Of the commands for one node, leaves out each instance that needs a later level, or all if the node does. */
function withinLevel(
  commands: readonly RegistryCommand[],
  level: number,
  notes: Notes,
): RegistryCommand[] {
  const idOf = (command: RegistryCommand): string =>
    command.kind === "register-instance"
      ? command.registration.id
      : "id" in command
        ? command.id
        : "";
  const leftOut = new Set<string>();
  for (const command of commands) {
    const newer = newerContentOf(command);
    if (newer === undefined || newer.level <= level) continue;
    const [id, node] = [idOf(command), "node" in command ? command.node : command.definition.name];
    leftOut.add(id);
    const what = id === "" ? "a node with its services" : "what does not fit";
    notes.lose(
      "services",
      `${what}, because ${newer.what} needs state level ${newer.level}`,
      id === "" ? node : `${node}/${id}`,
    );
  }
  return leftOut.has("") ? [] : commands.filter((command) => !leftOut.has(idOf(command)));
}

function isMaintenance({ CheckID: id }: Fields): boolean {
  return id === NODE_MAINTENANCE || `${id}`.startsWith(SERVICE_MAINTENANCE);
}

const EXTERNAL = { gossipName: "", session: "", owner: "" } as const;
