/** `caucus auth user set|passwords|list|delete`. */

import { CaucusError, decodeText } from "@caucus/base";
import {
  type ByteSource,
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  ExitError,
  print,
  readFailureText,
  readTextFile,
  tableText,
  warn,
} from "@caucus/cli-base/internal";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/internal/client";
import { givenValue } from "../client/arguments.ts";
import { defineChange } from "../client/fence.ts";
import { etcdUsersSetting } from "./auth-settings.ts";
import { namesIn, namesText } from "./auth-text.ts";
import { passwordsIn } from "./password-lines.ts";

const USER = { name: "USER", doc: "user:NAME, token:NAME, jwt:SUBJECT or cert:NAME." } as const;

const SET = defineChange({
  name: "auth user set",
  summary: "grants a user more roles, or disables the user",
  about: [
    "Replaces the user's earlier settings, except its password. This is the only way to give roles to a client certificate.",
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
    const [, commonName] = /^cert:(.*)/.exec(name) ?? [];
    // The change is made, so a failure to ask must not fail the command.
    if (commonName !== undefined && (await etcdUsersSetting(flags).catch(() => false)))
      warn(
        context,
        `this has no effect: the cluster follows etcd's rules, as after an import, so a certificate is the user of its common name. Set user:${commonName} instead`,
      );
    return "ok";
  },
});

const LIST = defineCommand({
  name: "auth user list",
  summary: "lists the users that were granted roles or disabled",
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

const DELETE = defineChange({
  name: "auth user delete",
  summary: "deletes the settings of a user",
  about: [
    "Deletes the user's password too. Its other credentials stay valid; to block them, use caucus auth user set USER --disabled.",
  ],
  positionals: [USER],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [name = ""]) {
    const receipt = await clientOf(flags).auth.deleteUser(name);
    print(context, flags, receipt, `user ${name} has only the roles of its credentials now`);
    return "ok";
  },
});

// `caucus auth user passwords`. No message quotes a line: it may be all password.

const PASSWORDS_COMMAND: CliCommand = defineChange({
  name: "auth user passwords",
  summary: "sets or removes the passwords of users, from a file",
  about: [
    "Each line is NAME:PASSWORD, for a user:NAME created by caucus auth user set, etcdctl or an import. Everything after the name and its colon is the password; leave that empty to remove it. A new password invalidates the tokens that the user got for the old one.",
    "Names can contain colons, so a line could mean two users, such as system and system:master. In that case nothing is changed, and you must write the name as JSON, in double quotes. Lines that begin with # and name no user are comments.",
  ],
  positionals: [{ name: "FILE", doc: "The file with the lines, or - for standard input." }],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [file = ""]) {
    const { auth } = clientOf(flags);
    const text = await textOf(file, context.stdin);
    const changes = passwordsIn(text, new Set((await auth.listUsers()).map(({ name }) => name)));
    for (const { line, password, user } of changes) {
      if (password !== password.trim())
        warn(context, `the blanks around the password in line ${line} are part of it`);
      await auth.setPassword(user, password === "" ? null : password).catch((thrown: unknown) => {
        const { code, message, outcome, reason } = CaucusError.from(thrown);
        const text = `the lines before line ${line} are in force, but for ${user}: ${message}`;
        throw new CaucusError(code, text, { outcome, reason });
      });
    }
    const told = changes.map(
      ({ password, user }) => `${user} has ${password ? "its new" : "no"} password`,
    );
    print(context, flags, { users: changes.map(({ user }) => user) }, told.join("\n"));
    return "ok";
  },
});

async function textOf(file: string, stdin: () => ByteSource): Promise<string> {
  try {
    if (file !== "-") return readTextFile(file);
    return decodeText(Buffer.from(await givenValue("FILE", undefined, file, stdin)));
  } catch (thrown) {
    // The name is left out, because it is a password if somebody has given NAME:PASSWORD in its place.
    throw new ExitError("usage", `FILE can't be read: ${readFailureText(thrown)}`);
  }
}

export const USER_COMMAND: CliCommand = defineCommandGroup({
  name: "auth user",
  summary: "manages users: set, passwords, list, delete",
  about: [
    "A user is the identity behind a credential, and stays the same when the credential is renewed. You need to create a user only to give it a password.",
  ],
  commands: [SET, PASSWORDS_COMMAND, LIST, DELETE],
});
