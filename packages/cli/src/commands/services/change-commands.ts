/** The commands of `caucus service` that change the registry once. */

import { existsSync } from "node:fs";
import { CaucusError, printable } from "@caucus/base";
import { type CliCommand, ExitError } from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import { defineChange } from "../client/fence.ts";
import {
  FLAG,
  INSTANCE_SCHEMA,
  type InstanceFlags,
  instanceOf,
  NAME,
  TEXT,
} from "./instance-flags.ts";
import { show, warnIfUnserved } from "./service-text.ts";

const TARGET = {
  id: { ...TEXT, defaultText: "NAME", doc: "The id of the instance, which is unique on its node." },
  node: {
    ...TEXT,
    placeholder: "NODE",
    defaultText: "the node that answers",
    doc: "The node that has the instance.",
  },
} as const;
const REASON = {
  reason: { ...TEXT, doc: "The reason, which the history of the service records." },
} as const;

const REGISTER = defineChange({
  name: "service register",
  otherWords: ["add", "create"],
  summary: "registers an instance, which stays until it is deregistered",
  about: [
    "Replaces an instance with the same id on that node. An instance with a check is critical until the check passes.",
  ],
  positionals: [NAME],
  schema: { ...TARGET, ...INSTANCE_SCHEMA, ...CLIENT_SCHEMA },
  async run(flags, context, [name = ""]) {
    refuseDefinitionFile(name, flags);
    const options = { ...instanceOf(flags), id: flags.id, node: flags.node };
    const receipt = await clientOf(flags).services.register(name, options);
    const { address, id, node } = receipt;
    show(
      context,
      flags,
      receipt,
      printable(`${id} is registered on node ${node}, with the address ${address}`),
    );
    warnIfUnserved(context, receipt);
    return "ok";
  },
});

/** `consul services register` takes a file here. Names may have dots, so the ending is no proof. */
function refuseDefinitionFile(name: string, { address, port }: InstanceFlags): void {
  if (!/\.(hcl|json|toml|ya?ml)$/i.test(name)) return;
  if ((port ?? address) !== undefined && !existsSync(name)) return;
  throw new ExitError(
    "usage",
    `NAME is the name of a service, but ${JSON.stringify(name)} looks like a file. For a definition of Consul, run "consul services register -http-addr HOST:PORT FILE" with the address of a node; [[services]] belongs in a node's --conf. A service that really has this name needs --port or --address, and no such file here`,
  );
}

const DEREGISTER = defineChange({
  name: "service deregister",
  otherWords: ["remove", "delete"],
  summary: "removes an instance",
  about: [
    "Exits with 8 if the node has no such instance. An instance that sends heartbeats registers itself again.",
  ],
  positionals: [NAME],
  schema: { ...TARGET, ...REASON, ...CLIENT_SCHEMA },
  async run(flags, context, [service = ""]) {
    const { id = service, node, reason } = flags;
    const receipt = await clientOf(flags)
      .services.deregister({ service, id, node }, { reason })
      .catch(withHint);
    show(context, flags, receipt, printable(`${id} is deregistered`));
    return "ok";
  },
});

const MAINTENANCE = defineChange({
  name: "service maintenance",
  otherWords: ["maint", "drain"],
  summary: "takes an instance or a node out of traffic, or puts it back",
  about: ["In maintenance, an instance counts as critical, whatever its checks say."],
  positionals: [{ ...NAME, optional: true }],
  schema: {
    ...TARGET,
    wholeNode: { ...FLAG, doc: "Applies to all instances of --node, instead of the service NAME." },
    end: { ...FLAG, excludes: ["reason"], doc: "Ends the maintenance." },
    ...REASON,
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [service]) {
    const { end, id = service, node, wholeNode } = flags;
    const reason = end ? undefined : (flags.reason ?? "");
    const { services } = clientOf(flags);
    const tell = (subject: string, receipt: object): "ok" => {
      show(
        context,
        flags,
        receipt,
        printable(`${subject} is ${end ? "out of" : "in"} maintenance`),
      );
      return "ok";
    };
    if (wholeNode && node !== undefined && id === undefined) {
      return tell(`node ${node}`, await services.setNodeMaintenance(node, reason));
    }
    if (wholeNode || service === undefined || id === undefined) {
      throw new ExitError(
        "usage",
        "give either NAME, or --whole-node with --node and without --id",
      );
    }
    return tell(id, await services.setMaintenance({ service, id, node }, reason).catch(withHint));
  },
});

const REMOVE_NODE = defineChange({
  name: "service remove-node",
  summary: "removes a node from the registry, with its instances",
  about: [
    "Use this for a node that will not return. It does not change the members of the cluster.",
  ],
  positionals: [{ name: "NODE", doc: "The name of the node, as caucus service nodes lists it." }],
  schema: { ...REASON, ...CLIENT_SCHEMA },
  async run(flags, context, [node = ""]) {
    const receipt = await clientOf(flags).services.removeNode(node, { reason: flags.reason });
    show(context, flags, receipt, printable(`node ${node} is removed from the registry`));
    return "ok";
  },
});

export const CHANGE_COMMANDS: readonly CliCommand[] = [
  REGISTER,
  DEREGISTER,
  MAINTENANCE,
  REMOVE_NODE,
];

function withHint(thrown: unknown): never {
  const { code, message } = CaucusError.from(thrown);
  if (code !== "not_found") throw thrown;
  throw new ExitError(
    "notFound",
    `${printable(message)}; caucus service show lists the values for --node and --id`,
  );
}
