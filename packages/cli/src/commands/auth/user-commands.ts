/** `caucus auth user set|passwords|list|delete`. */

import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  print,
  tableText,
} from "@caucus/cli-base/internal";
import { CLIENT_SCHEMA, type ClientFlags, clientOf } from "@caucus/cli-base/internal/client";
import { defineChange } from "../client/fence.ts";
import { namesIn, namesText } from "./auth-text.ts";
import { PASSWORDS_COMMAND } from "./passwords-command.ts";

const USER = { name: "USER", doc: "user:NAME, token:NAME, jwt:SUBJECT or cert:NAME." } as const;

interface SetFlags extends ClientFlags {
  readonly roles: string | undefined;
  readonly disabled: boolean;
}

const SET = defineChange<SetFlags>({
  name: "auth user set",
  summary: "gives a user further roles, or locks it out",
  about: [
    "Replaces what was set for this user before, except its password. A client certificate gets its roles only in this way.",
  ],
  positionals: [USER],
  schema: {
    roles: {
      type: "text",
      settableBy: "flag",
      aliases: ["role"],
      doc: "Roles besides those of its credential, separated by commas.",
    },
    disabled: { type: "flag", settableBy: "flag", doc: "Refuses all credentials of this user." },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [name = ""]) {
    const user = { roles: namesIn(flags.roles), isDisabled: flags.disabled };
    print(context, flags, await clientOf(flags).auth.setUser(name, user), `user ${name} is set`);
    return "ok";
  },
});

const LIST = defineCommand<ClientFlags>({
  name: "auth user list",
  summary: "lists the users that were given roles or locked out",
  about: ["Users that have only the roles of their token or JWT are not listed."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const users = await clientOf(flags).auth.listUsers();
    const rows = users.map(({ hasPassword, isDisabled, name, roles }) => [
      name,
      namesText(roles),
      isDisabled ? "yes" : "no",
      ...(hasPassword === undefined ? [] : [hasPassword ? "yes" : "no"]),
    ]);
    const password = users.some((user) => "hasPassword" in user) ? ["PASSWORD"] : [];
    print(
      context,
      flags,
      { users },
      tableText([["USER", "ROLES", "DISABLED", ...password], ...rows]),
    );
    return "ok";
  },
});

const DELETE = defineChange<ClientFlags>({
  name: "auth user delete",
  summary: "forgets what was set for a user",
  about: [
    "This ends its password. It does not end its other credentials; caucus auth user set USER --disabled does.",
  ],
  positionals: [USER],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [name = ""]) {
    const receipt = await clientOf(flags).auth.deleteUser(name);
    print(context, flags, receipt, `user ${name} has only the roles of its credentials now`);
    return "ok";
  },
});

export const USER_COMMAND: CliCommand = defineCommandGroup({
  name: "auth user",
  summary: "manages users: set, passwords, list, delete",
  about: [
    "A user is what stays when a credential is renewed. It need not be created, except for a password.",
  ],
  commands: [SET, PASSWORDS_COMMAND, LIST, DELETE],
});
