import type { InvitationBody } from "@caucus/api";
import { type CliCommand, jsonText } from "@caucus/cli-base/internal";
import { accessOptions, askNodes, CLIENT_SCHEMA } from "@caucus/cli-base/internal/client";
import { defineChange } from "../client/fence.ts";

export const INVITE_COMMAND: CliCommand = defineChange({
  name: "invite",
  summary: "prints a one-time invitation for a new member",
  about: [
    "Needs the secret. Give the line to the new node with --invitation-file; it then fetches the secret and joins. Whoever uses the invitation first gets the secret.",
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
    const made = await askNodes<InvitationBody>(endpoint, { ...request, ...accessOptions(flags) });
    stdout.write(flags.json ? jsonText(made) : `${made.invitation}\n`);
    if (!flags.json)
      stderr.write(
        `Invitation ${made.id} works once, until ${new Date(made.expires_at_ms).toISOString()}.\n`,
      );
    return "ok";
  },
});
