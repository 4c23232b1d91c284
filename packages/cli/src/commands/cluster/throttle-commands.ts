/** `caucus throttle set|list|delete`. */

import { printable } from "@caucus/base";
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
import type { ThrottleView } from "@caucus/client";
import { defineChange } from "../client/fence.ts";

const CALLER = { name: "CALLER", doc: "The user or address, as caucus top shows it." } as const;

function printThrottles(
  context: CommandContext,
  flags: ClientFlags,
  throttles: readonly ThrottleView[],
): "ok" {
  const rows = throttles.map(({ caller, callsPerSecond }) => [caller, String(callsPerSecond)]);
  print(context, flags, { throttles }, tableText([["CALLER", "CALLS/S"], ...rows]));
  return "ok";
}

const SET = defineChange({
  name: "throttle set",
  summary: "rate-limits a user or client address",
  about: [
    "Calls beyond the rate wait for up to a second, and are refused if that is not enough. A throttle on an address applies only to its unauthenticated calls.",
  ],
  positionals: [CALLER],
  schema: {
    rate: {
      type: "integer",
      max: 1_000_000,
      required: true,
      doc: "Calls per second at each member.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [caller = ""]) {
    const client = clientOf(flags);
    printThrottles(context, flags, await client.setThrottle(caller, flags.rate));
    // A name can't be refused: the users of certificates and JWTs are stored nowhere.
    const top = await client.top({ limit: 100 }).catch(() => undefined);
    if (top?.callers.every(({ name }) => name !== caller && name !== `address:${caller}`))
      context.stderr.write(
        `${printable(caller)} is not among the callers that caucus top shows. Is it spelled right?\n`,
      );
    return "ok";
  },
});

const LIST = defineCommand({
  name: "throttle list",
  summary: "lists the throttled callers",
  about: ["Shows the rate that each caller is allowed at each member."],
  schema: CLIENT_SCHEMA,
  run: async (flags, context) =>
    printThrottles(context, flags, await clientOf(flags).listThrottles()),
});

const DELETE = defineChange({
  name: "throttle delete",
  summary: "removes the throttle of a caller",
  about: ["Prints the remaining throttles. Exits with 8 if CALLER has none."],
  positionals: [CALLER],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [caller = ""]) {
    const client = clientOf(flags);
    const before = await client.listThrottles();
    const after = await client.setThrottle(caller, 0);
    // The node decides which spellings name the same caller.
    if (before.every((old) => after.some((left) => left.caller === old.caller)))
      throw new ExitError(
        "notFound",
        `${JSON.stringify(caller)} has no throttle; caucus throttle list shows them`,
      );
    return printThrottles(context, flags, after);
  },
});

export const THROTTLE_COMMAND: CliCommand = defineCommandGroup({
  name: "throttle",
  summary: "slows callers down: set, list, delete",
  about: [
    "A throttle applies to all APIs until you delete it. Lease renewals, heartbeats and administrative calls such as these commands are exempt.",
  ],
  commands: [SET, LIST, DELETE],
});
