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
import type { GrantView, RoleContent, RoleView } from "@caucus/client";
import { defineChange } from "../client/fence.ts";
import { limitOption, namesIn } from "./auth-text.ts";

const NAME = { name: "NAME", doc: "The name of the role." } as const;

const SET = defineChange({
  name: "auth role set",
  summary: "creates or changes a role",
  about: [
    "For example: caucus auth role set worker 'read,write,delete=jobs/*' read=config cluster:view",
    "Changes only what you name. If you name any PERMISSION, those replace all that the role had. A limit of 0 is lifted.",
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
    noPermissions: {
      type: "flag",
      settableBy: "flag",
      doc: "Takes all permissions from the role.",
    },
    literal: {
      type: "flag",
      settableBy: "flag",
      doc: "Accepts a KEY that ends with /, as one key and not as a prefix.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [name = "", ...permissions]) {
    const folder = permissions.find(
      (each) => /=.*\/$/.test(each) && !permissions.includes(`${each}*`),
    );
    if (folder !== undefined && !flags.literal)
      throw new ExitError(
        "usage",
        `${folder} covers only the one key of that name; for a prefix, write '${folder}*', and for that key, add --literal`,
      );
    const { leases, requestsPerSecond, sessions, streams, writeBytesPerSecond } = flags;
    const limits = { requestsPerSecond, writeBytesPerSecond, streams, leases, sessions };
    if (flags.noPermissions && permissions.length > 0)
      throw new ExitError("usage", "give either PERMISSION or --no-permissions, not both");
    const hasPermissions = flags.noPermissions || permissions.length > 0;
    const { auth } = clientOf(flags);
    if (!hasPermissions && Object.values(limits).every((max) => max === undefined)) {
      const role = (await auth.listRoles()).find((each) => each.name === name);
      if (role !== undefined && contentText(role) !== "")
        throw new ExitError(
          "usage",
          `role ${name} exists, so name what to change: its permissions, --no-permissions or a limit`,
        );
    }
    // The node checks the words, and says which it knows.
    const receipt = await auth.updateRole(name, {
      ...(hasPermissions && {
        grants: permissions.filter((text) => text.includes("=")).map(grantOf),
        rights: permissions.filter((text) => !text.includes("=")),
      }),
      limits,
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

function contentText({ grants, limits, rights }: RoleView): string {
  const set = Object.entries(limits).flatMap(([field, max]) =>
    max > 0 ? `--${optionName(field)} ${max}` : [],
  );
  return [...grants.map(grantText), ...rights, ...set].join(" ");
}

const LIST = defineCommand({
  name: "auth role list",
  summary: "lists the roles, and what they allow",
  about: ["Built-in roles can't be changed."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const roles = await clientOf(flags).auth.listRoles();
    const rows = roles.map((role) => [role.name, role.isBuiltIn ? "yes" : "no", contentText(role)]);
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
