/** `caucus auth user passwords`. No message quotes a line: it may be all password. */
import { CaucusError, decodeText } from "@caucus/base";
import type { ByteSource, CliCommand } from "@caucus/cli-base/internal";
import { ExitError, print, readFailureText, readTextFile } from "@caucus/cli-base/internal";
import { CLIENT_SCHEMA, type ClientFlags, clientOf } from "@caucus/cli-base/internal/client";
import { givenValue } from "../client/arguments.ts";
import { defineChange } from "../client/fence.ts";
import { passwordsIn } from "./password-lines.ts";

export const PASSWORDS_COMMAND: CliCommand = defineChange<ClientFlags>({
  name: "auth user passwords",
  summary: "sets or removes the passwords of users, from a file",
  about: [
    "Each line is NAME:PASSWORD, for a user that was made as user:NAME by caucus auth user set, by etcdctl or by an import. All that follows the name and its colon is the password; if nothing does, the password is removed. A new password ends the sign-ins of its user.",
    "If a line could mean two users, such as system and system:master, nothing is changed: write its name as JSON, in double quotes. Lines that begin with # and name no user are comments.",
  ],
  positionals: [{ name: "FILE", doc: "The file with the lines, or - for standard input." }],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [file = ""]) {
    const { auth } = clientOf(flags);
    const text = await textOf(file, context.stdin);
    const changes = passwordsIn(text, new Set((await auth.listUsers()).map(({ name }) => name)));
    for (const { line, password, user } of changes) {
      if (password !== password.trim())
        context.stderr.write(
          `caucus: warning: the blanks around the password in line ${line} are part of it\n`,
        );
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
