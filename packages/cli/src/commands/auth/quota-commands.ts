/** `caucus auth quota set|list|delete`. */

import { CaucusError } from "@caucus/base";
import {
  type CliCommand,
  type CommandContext,
  defineCommand,
  defineCommandGroup,
  ExitError,
  print,
  tableText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, type ClientFlags, clientOf } from "@caucus/cli-base/client";
import type { QuotaView } from "@caucus/client";
import { defineChange } from "../client/fence.ts";
import { checkPrefix, LITERAL_PREFIX } from "../client/literal.ts";
import { limitOption } from "./auth-text.ts";

const PREFIX = {
  name: "PREFIX",
  doc: "The quota applies to the keys that begin with this prefix.",
} as const;

function printQuotas(
  context: CommandContext,
  flags: ClientFlags,
  quotas: readonly QuotaView[],
): "ok" {
  const share = (taken: number, max: number): string =>
    max > 0 ? `${taken} of ${max}` : `${taken}`;
  const rows = quotas.map(({ bytes, bytesMax, isCounted, keys, keysMax, prefix }) => [
    JSON.stringify(prefix),
    share(keys, keysMax),
    share(bytes, bytesMax),
    isCounted ? "" : "not fully counted: set it again",
  ]);
  print(context, flags, { quotas }, tableText([["PREFIX", "KEYS", "BYTES"], ...rows]));
  return "ok";
}

const SET = defineChange({
  name: "auth quota set",
  summary: "limits the number and size of the keys with a prefix",
  about: [
    "Writes beyond the quota are refused, but one that does not increase the usage is always allowed.",
    "A limit that you don't name stays, and one of 0 is lifted.",
  ],
  positionals: [PREFIX],
  schema: {
    bytesMax: limitOption("The size of the keys and their current values."),
    keysMax: limitOption("The number of keys."),
    literal: LITERAL_PREFIX,
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [prefix = ""]) {
    const { bytesMax, keysMax } = flags;
    if ((bytesMax ?? keysMax) === undefined) {
      throw new ExitError("usage", "a quota needs --bytes-max, --keys-max or both");
    }
    const client = clientOf(flags);
    await checkPrefix(client, prefix, flags);
    return printQuotas(
      context,
      flags,
      await client.auth.updateQuota(prefix, { bytesMax, keysMax }),
    );
  },
});

const LIST = defineCommand({
  name: "auth quota list",
  summary: "lists the quotas",
  about: ["Shows how much of each quota is used."],
  schema: CLIENT_SCHEMA,
  run: async (flags, context) =>
    printQuotas(context, flags, await clientOf(flags).auth.listQuotas()),
});

const DELETE = defineChange({
  name: "auth quota delete",
  summary: "removes a quota",
  about: [
    "Leaves the keys in place, and prints the remaining quotas. Exits with 8 if PREFIX has none.",
  ],
  positionals: [PREFIX],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [prefix = ""]) {
    const { auth } = clientOf(flags);
    const before = await auth.listQuotas().catch((thrown: unknown) => {
      // A user may be allowed to change what it can't list.
      if (CaucusError.from(thrown).code !== "permission_denied") throw thrown;
    });
    const after = await auth.setQuota(prefix, {});
    if (before?.every((quota) => quota.prefix !== prefix))
      throw new ExitError(
        "notFound",
        `no quota has the prefix ${JSON.stringify(prefix)}; caucus auth quota list shows them`,
      );
    return printQuotas(context, flags, after);
  },
});

export const QUOTA_COMMAND: CliCommand = defineCommandGroup({
  name: "auth quota",
  summary: "manages the quotas of prefixes: set, list, delete",
  about: [
    "A quota applies to the whole cluster, whoever writes. To limit a user, set limits in its role.",
  ],
  commands: [SET, LIST, DELETE],
});
