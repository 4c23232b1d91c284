/** `caucus auth role set|list|delete`. */

import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  ExitError,
  optionName,
  print,
  tableText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { GrantView, RoleContent } from "@caucus/client";
import { defineChange } from "../client/fence.ts";
import { limitOption, namesIn } from "./auth-text.ts";

const NAME = { name: "NAME", doc: "The name of the role." } as const;

const SET = defineChange({
  name: "auth role set",
  summary: "creates or replaces a role",
  about: [
    "For example: caucus auth role set worker 'read,write,delete=jobs/*' read=config cluster:view",
    "A user may do what any of its roles allows, within the strictest of their limits.",
  ],
  positionals: [
    NAME,
    {
      name: "PERMISSION",
      doc: "Either VERBS=KEY or VERBS=PREFIX*, or a permission such as cluster:view. The verbs are read, write, delete and lock for keys, and register and discover for services of that name. To see all permissions, look at the role admin in caucus auth role list.",
      optional: true,
      isRest: true,
    },
  ],
  schema: {
    requestsPerSecond: limitOption("For each user, on each node."),
    writeBytesPerSecond: limitOption("For each user, on each node."),
    streams: limitOption("Watches and waits for locks of each user, on each node."),
    leases: limitOption("For each user, in the whole cluster."),
    sessions: limitOption("For each user, in the whole cluster."),
    literal: {
      type: "flag",
      settableBy: "flag",
      doc: "Accepts a KEY that ends with /, as one key and not as a prefix.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [name = "", ...permissions]) {
    const folder = permissions.find((each) => /=.*\/$/.test(each));
    if (folder !== undefined && !flags.literal)
      throw new ExitError(
        "usage",
        `${folder} covers only the one key of that name; for a prefix, write '${folder}*', and for that key, add --literal`,
      );
    const { leases, requestsPerSecond, sessions, streams, writeBytesPerSecond } = flags;
    // The node checks the words, and says which it knows.
    const receipt = await clientOf(flags).auth.setRole(name, {
      grants: permissions.filter((text) => text.includes("=")).map(grantOf),
      rights: permissions.filter((text) => !text.includes("=")),
      limits: { requestsPerSecond, writeBytesPerSecond, streams, leases, sessions },
    } as RoleContent);
    print(context, flags, receipt, `role ${name} is set`);
    return "ok";
  },
});

function grantOf(text: string): object {
  const [, verbs, keys, star] = /^([^=]+)=([^*]*)(\*?)$/.exec(text) ?? [];
  if (keys || star) return { allow: namesIn(verbs), [star ? "prefix" : "key"]: keys };
  throw new ExitError(
    "usage",
    `PERMISSION must be VERBS=KEY or VERBS=PREFIX*, not ${JSON.stringify(text)}`,
  );
}

function grantText({ allow, from, key, prefix, to = "" }: GrantView): string {
  return `${allow.join()}=${key ?? (prefix === undefined ? `[${from},${to})` : `${prefix}*`)}`;
}

const LIST = defineCommand({
  name: "auth role list",
  summary: "lists the roles, and what they allow",
  about: ["Built-in roles can't be changed."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const roles = await clientOf(flags).auth.listRoles();
    const rows = roles.map(({ grants, isBuiltIn, limits, name, rights }) => {
      const set = Object.entries(limits).flatMap(([field, max]) =>
        max > 0 ? `--${optionName(field)} ${max}` : [],
      );
      return [
        name,
        isBuiltIn ? "yes" : "no",
        [...grants.map(grantText), ...rights, ...set].join(" "),
      ];
    });
    print(context, flags, { roles }, tableText([["NAME", "BUILT-IN", "ALLOWS"], ...rows]));
    return "ok";
  },
});

const DELETE = defineChange({
  name: "auth role delete",
  summary: "deletes a role",
  about: ["Its tokens and users lose it for good: they don't get a new role of the same name."],
  positionals: [NAME],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [name = ""]) {
    print(context, flags, await clientOf(flags).auth.deleteRole(name), `role ${name} is deleted`);
    return "ok";
  },
});

export const ROLE_COMMAND: CliCommand = defineCommandGroup({
  name: "auth role",
  summary: "manages roles: set, list, delete",
  about: [
    "A role grants verbs on keys, and permissions such as cluster:view. Everything else is refused.",
  ],
  commands: [SET, LIST, DELETE],
});
