/** `caucus auth token create|list|revoke`. */

import { apiJson } from "@caucus/base";
import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  ExitError,
  jsonText,
  print,
  tableText,
  withPrivateOutput,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import { defineChange } from "../client/fence.ts";
import { UNITS_MS } from "../locks/lease-arguments.ts";
import { dateText, namesIn, namesText } from "./auth-text.ts";

const CREATE = defineChange({
  name: "auth token create",
  summary: "creates a token, and prints it",
  about: [
    "Prints only the token, so that you can send it to a file, which becomes private: caucus auth token create app --roles writer > app.token. The cluster keeps only its hash.",
  ],
  positionals: [
    {
      name: "NAME",
      doc: "Tokens with the same name are one user, so that one can replace another.",
    },
  ],
  schema: {
    roles: {
      type: "text",
      required: true,
      settableBy: "flag",
      aliases: ["role"],
      doc: "The roles of the token, separated by commas; caucus auth role list shows all.",
    },
    ttl: {
      type: "text",
      settableBy: "flag",
      placeholder: "TIME",
      defaultText: "90d",
      doc: "The time until the token expires, such as 45s, 30m, 12h or 7d; or never, as for an agent.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [name = ""]) {
    const wanted = { name, roles: namesIn(flags.roles), ttlMs: ttlOf(flags.ttl) };
    const created = await withPrivateOutput(context.stdout, async (write) => {
      const made = await clientOf(flags).auth.createToken(wanted);
      await write(flags.json ? jsonText(apiJson(made)) : `${made.token}\n`);
      return made;
    });
    if (context.stderr.isTTY) {
      context.stderr.write(
        `caucus: token ${created.id}; expires: ${dateText(created.expiresAtMs)}\n`,
      );
    }
    return "ok";
  },
});

function ttlOf(text: string | undefined): number | "never" | undefined {
  if (text === undefined || text === "never") return text;
  const [, count, unit = ""] = /^([1-9]\d{0,7})(.)$/.exec(text) ?? [];
  if (UNITS_MS[unit] !== undefined) return Number(count) * UNITS_MS[unit];
  throw new ExitError(
    "usage",
    `--ttl must be like 45s, 30m, 12h or 7d, or never, not ${JSON.stringify(text)}`,
  );
}

const LIST = defineCommand({
  name: "auth token list",
  summary: "lists the tokens, and when each was last used",
  about: ["The last use is accurate to an hour. Expired tokens stay on the list for a week."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const tokens = await clientOf(flags).auth.listTokens();
    const rows = tokens.map((token) => [
      token.id,
      token.name,
      token.isInvitation ? "(invitation)" : namesText(token.roles),
      ...[token.createdAtMs, token.expiresAtMs, token.usedAtMs].map(dateText),
    ]);
    const header = ["ID", "NAME", "ROLES", "CREATED", "EXPIRES", "USED"];
    print(context, flags, { tokens }, tableText([header, ...rows]));
    return "ok";
  },
});

const REVOKE = defineChange({
  name: "auth token revoke",
  summary: "revokes a token",
  about: [
    "Prints the revision after which the token can write nothing. Its streams end within a second.",
  ],
  positionals: [
    { name: "ID", doc: "The id that caucus auth token list shows, not the token itself." },
  ],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [id = ""]) {
    const receipt = await clientOf(flags).auth.revokeToken(id);
    print(context, flags, receipt, `revoked at revision ${receipt.revision}`);
    return "ok";
  },
});

export const TOKEN_COMMAND: CliCommand = defineCommandGroup({
  name: "auth token",
  summary: "manages tokens: create, list, revoke",
  about: [
    "Programs send a token as Authorization: Bearer TOKEN, and commands take it from --token-file or CAUCUS_TOKEN.",
  ],
  commands: [CREATE, LIST, REVOKE],
});
