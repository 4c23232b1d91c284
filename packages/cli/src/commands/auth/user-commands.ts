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
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { Client, UserReceipt } from "@caucus/client";
import { givenValue } from "../client/arguments.ts";
import { defineChange } from "../client/fence.ts";
import { namesIn, namesText } from "./auth-text.ts";
import { passwordsIn } from "./password-lines.ts";

const USER = { name: "USER", doc: "user:NAME, token:NAME, jwt:SUBJECT or cert:NAME." } as const;

const STAYS_DISABLED = ", and stays disabled until caucus auth user set USER --enabled";

const SET = defineChange({
  name: "auth user set",
  summary: "sets a user's roles, or disables or enables the user",
  about: [
    "Changes only what you name, and creates the user if there is none. --roles replaces the roles that were set earlier. This is the only way to give roles to a client certificate.",
    "If you disable a token:NAME or user:NAME that does not exist, the name is disabled, but the command exits with 8.",
  ],
  positionals: [USER],
  schema: {
    roles: {
      type: "text",
      settableBy: "flag",
      aliases: ["role"],
      doc: "Roles besides those of its credential, separated by commas.",
    },
    noRoles: {
      type: "flag",
      settableBy: "flag",
      excludes: ["roles"],
      doc: "Takes away the roles that were set with --roles.",
    },
    disabled: { type: "flag", settableBy: "flag", doc: "Refuses all credentials of this user." },
    enabled: {
      type: "flag",
      settableBy: "flag",
      excludes: ["disabled"],
      doc: "Lets a disabled user in again.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [name = ""]) {
    const isDisabled = flags.disabled || flags.enabled ? flags.disabled : undefined;
    const { auth } = clientOf(flags);
    const roles = flags.noRoles || flags.roles !== undefined ? namesIn(flags.roles) : undefined;
    if (roles === undefined && isDisabled === undefined) {
      const user = (await auth.listUsers()).find((each) => each.name === name);
      if (user !== undefined && user.roles.length > 0)
        throw new ExitError(
          "usage",
          `user ${name} exists, so name what to change: --roles, --no-roles, --disabled or --enabled`,
        );
    }
    const receipt = await auth.setUser(name, { roles, isDisabled });
    // The lock-out comes first, so that it holds even if the lists can't be read.
    const doubt = isDisabled ? await whyNobody(auth, name, receipt) : undefined;
    if (doubt !== undefined)
      throw new ExitError("notFound", `user ${name} is disabled, but ${doubt}`);
    const stays = isDisabled === undefined && receipt.isDisabled;
    print(context, flags, receipt, `user ${name} is set${stays ? STAYS_DISABLED : ""}`);
    return "ok";
  },
});

/** Caucus has no list of the JWTs and certificates that exist, so their names are never in doubt. */
async function whyNobody(
  auth: Client["auth"],
  name: string,
  { wasKnown }: UserReceipt,
): Promise<string | undefined> {
  if (name.startsWith("token:")) {
    if ((await auth.listTokens()).some((token) => `token:${token.name}` === name)) return undefined;
    return "no token has that name, so nobody was locked out; caucus auth token list shows the names";
  }
  if (!name.startsWith("user:") || wasKnown !== false) return undefined;
  const certificate = name.replace("user:", "cert:");
  if ((await auth.listUsers()).some((user) => user.name === certificate)) return undefined;
  return "no user had that name, so only a certificate with that common name is locked out; caucus auth user list shows the names";
}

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
    "Deletes the user's password too. Its other credentials stay valid, unless the user is disabled: then it stays disabled, and listed.",
  ],
  positionals: [USER],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [name = ""]) {
    const receipt = await clientOf(flags).auth.deleteUser(name);
    const text = receipt.isDisabled
      ? `user ${name} has lost its roles and password${STAYS_DISABLED}`
      : `user ${name} has only the roles of its credentials now`;
    print(context, flags, receipt, text);
    return "ok";
  },
});

// `caucus auth user passwords`. No message quotes a line: it may be all password.

const PASSWORDS_COMMAND: CliCommand = defineChange({
  name: "auth user passwords",
  summary: "sets or removes the passwords of users, from a file",
  about: [
    "Each line is NAME:PASSWORD, for a user:NAME created by caucus auth user set, etcdctl or an import. Everything after the name and its colon is the password; leave that empty to remove it. A password that begins or ends with a blank is refused as a likely slip. A new password invalidates the tokens that the user got for the old one.",
    "Names can contain colons, so a line could mean two users, such as system and system:master. In that case nothing is changed, and you must write the name as JSON, in double quotes. Lines that begin with # and name no user are comments.",
  ],
  positionals: [{ name: "FILE", doc: "The file with the lines, or - for standard input." }],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [file = ""]) {
    const { auth } = clientOf(flags);
    const text = await textOf(file, context.stdin);
    const changes = passwordsIn(text, new Set((await auth.listUsers()).map(({ name }) => name)));
    for (const { line, password, user } of changes) {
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
