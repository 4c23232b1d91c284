import type { InvitationBody } from "@caucus/api";
import { type CliCommand, jsonText, withPrivateOutput } from "@caucus/cli-base";
import { accessOptions, askNodes, CLIENT_SCHEMA } from "@caucus/cli-base/client";
import { defineChange } from "../client/fence.ts";

export const INVITE_COMMAND: CliCommand = defineChange({
  name: "invite",
  summary: "prints a one-time invitation for a new member",
  about: [
    "Prints a line with which a new node fetches the secret and joins: give it to that node with --invitation-file. You need the secret to create an invitation, and whoever uses it first gets the secret too.",
  ],
  schema: {
    ttlMs: {
      type: "integer",
      defaultText: "an hour",
      unit: "ms",
      doc: "Time until the invitation expires: from a second to a week.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, { stderr, stdout }) {
    const { endpoint, timeoutMs, ttlMs } = flags;
    const request = { path: "/api/auth/invitations", body: { ttl_ms: ttlMs }, timeoutMs };
    const made = await withPrivateOutput(stdout, async (write) => {
      const body = await askNodes<InvitationBody>(endpoint, {
        ...request,
        ...accessOptions(flags),
      });
      await write(flags.json ? jsonText(body) : `${body.invitation}\n`);
      return body;
    });
    if (!flags.json)
      stderr.write(
        `Invitation ${made.id} works once, until ${new Date(made.expires_at_ms).toISOString()}.\n`,
      );
    return "ok";
  },
});
