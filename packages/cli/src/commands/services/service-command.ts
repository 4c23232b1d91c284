/** `caucus service`, and those of its commands that only read. */

import { CaucusError, printable } from "@caucus/base";
import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  printLines,
  tableText,
  warn,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { Client, ServiceInstance } from "@caucus/client";
import { LITERAL_PREFIX, refuseWildcard } from "../client/literal.ts";
import { untilStopped } from "../client/until-stopped.ts";
import { CHANGE_COMMANDS } from "./change-commands.ts";
import { FLAG, INTEGER, NAME, TAGS, TEXT } from "./instance-flags.ts";
import { RUN_COMMAND } from "./run-command.ts";
import {
  checksText,
  historyText,
  instanceLine,
  instancesText,
  serviceJson,
  show,
  warnIfUnserved,
} from "./service-text.ts";

const COUNTS = ["passing", "warning", "critical"] as const;
const COUNT_TITLES = COUNTS.map((status) => status.toUpperCase());

const LIST = defineCommand({
  name: "service list",
  summary: "lists the services, and counts their instances",
  about: ["Lists the services that you may discover, in order of their names."],
  schema: {
    prefix: { ...TEXT, doc: "Only names that begin with this." },
    literal: LITERAL_PREFIX,
    ...CLIENT_SCHEMA,
  },
  async run(flags, context) {
    const services = await clientOf(flags).services.list({ prefix: flags.prefix });
    if (services.length === 0)
      refuseWildcard(flags.prefix ?? "", flags, "caucus service list --prefix");
    const rows = services.map((each) => [
      each.name,
      ...COUNTS.map((status) => `${each[status]}`),
      each.tags.join(),
    ]);
    show(
      context,
      flags,
      { services: services.map(({ exact: _, ...each }) => each) },
      tableText([["SERVICE", ...COUNT_TITLES, "TAGS"], ...rows]),
    );
    return "ok";
  },
});

const SHOW = defineCommand({
  name: "service show",
  otherWords: ["get", "discover", "history"],
  summary: "shows the instances of a service, and when and why they came, failed and left",
  about: [
    "Each check is listed with the time since which it has had its status. An agent can show the instances by itself, but the history needs a reachable member. Exits with 8 if there is no instance to show.",
  ],
  positionals: [NAME],
  schema: {
    available: { ...FLAG, doc: "Only instances that should get traffic." },
    tag: { ...TAGS, doc: "Only instances with this tag." },
    history: { ...INTEGER, min: 0, max: 1_000, default: 10, doc: "How many events to show." },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [name = ""]) {
    const { services } = clientOf(flags);
    const found = await services.show(name, { available: flags.available, tags: flags.tag });
    if (found.cutOff)
      warn(context, "this node is cut off from its cluster, so its copy may be old");
    for (const instance of found.instances) warnIfUnserved(context, instance);
    const asked =
      flags.history > 0 ? services.history({ service: name, limit: flags.history }) : undefined;
    const history = await asked?.catch((thrown: unknown) => {
      warn(context, `the history can't be read: ${CaucusError.from(thrown).message}`);
      return undefined;
    });
    const parts = [
      found.instances.length > 0 ? instancesText(found.instances) : "no instances",
      checksText(found.instances),
      history?.length ? historyText(history) : undefined,
    ].filter((part) => part !== undefined);
    show(context, flags, { ...found, history }, parts.join("\n\n"));
    return found.instances.length > 0 ? "ok" : "notFound";
  },
});

const NODES = defineCommand({
  name: "service nodes",
  summary: "lists the nodes of the registry",
  about: ["Lists members and agents, with their state and the numbers of their instances."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const nodes = await clientOf(flags).services.nodes();
    const rows = nodes.map((node) => [
      ...[node.name, node.address, node.state, ...COUNTS.map((status) => `${node[status]}`)],
      node.maintenance === "" ? "yes" : (node.maintenance ?? ""),
    ]);
    show(
      context,
      flags,
      { nodes },
      tableText([["NODE", "ADDRESS", "STATE", ...COUNT_TITLES, "MAINTENANCE"], ...rows]),
    );
    return "ok";
  },
});

const WATCH = defineCommand({
  name: "service watch",
  summary: "prints service instances, and then each one that changes",
  about: ["Runs until it is stopped. With --json, each line is a service with all its instances."],
  positionals: [
    { name: "NAME", doc: "Up to 100 services. Default: all.", optional: true, isRest: true },
  ],
  schema: CLIENT_SCHEMA,
  run: (flags, context, services) =>
    untilStopped(context, (lasting) => {
      const updates = clientOf(flags).services.watch({ ...lasting, services });
      const plain = { json: false };
      return flags.json
        ? printLines(context.stdout, plain, updates, (update) =>
            JSON.stringify(serviceJson(update)),
          )
        : printLines(context.stdout, plain, changedLines(updates), (line) => line);
    }),
});

async function* changedLines(
  updates: ReturnType<Client["services"]["watch"]>,
): AsyncGenerator<string> {
  const known = new Map<string, ReadonlyMap<string, ServiceInstance>>();
  for await (const { instances, name } of updates) {
    const before = known.get(name);
    const now = new Map(instances.map((each) => [`${each.node}/${each.id}`, each]));
    if (now.size > 0) known.set(name, now);
    else known.delete(name);
    if (before === undefined && now.size === 0) yield printable(`${name}  has no instances`);
    for (const [key, instance] of now) {
      if (JSON.stringify(before?.get(key)) !== JSON.stringify(instance))
        yield instanceLine(instance);
    }
    for (const [key, instance] of before ?? [])
      if (!now.has(key)) yield instanceLine(instance, "gone");
  }
}

export const SERVICE_COMMAND: CliCommand = defineCommandGroup({
  name: "service",
  summary: "the service registry: list, show, watch, run, register, maintenance, …",
  about: ["Services register their instances, and others find those that are healthy."],
  commands: [LIST, SHOW, WATCH, RUN_COMMAND, ...CHANGE_COMMANDS, NODES],
});
