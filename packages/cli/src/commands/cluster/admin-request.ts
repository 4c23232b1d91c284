/** Shared by the commands that manage the members of a cluster. */

import { type AnySchema, ExitError } from "@caucus/cli-base";
import { CLIENT_SCHEMA, type ClientFlags, endpointAt } from "@caucus/cli-base/client";
import type { Client, ClusterView } from "@caucus/client";
import { viewsBehind } from "./node-reports.ts";

/**
 * The client flags with a longer timeout, because a membership change may have to commit a joint
 * configuration before the new one.
 */
export const ADMIN_SCHEMA = {
  ...CLIENT_SCHEMA,
  timeoutMs: { ...CLIENT_SCHEMA.timeoutMs, default: 30_000 },
} as const satisfies AnySchema;

/** Parses the id of a node. Throws ExitError `usage` unless it is a positive integer. */
export function idOf(text: string | undefined): number {
  const id = text !== undefined && /^\d{1,16}$/.test(text) ? Number(text) : 0;
  if (Number.isSafeInteger(id) && id > 0) return id;
  throw new ExitError("usage", `ID must be a positive integer, not ${JSON.stringify(text)}`);
}

/**
 * Returns the leader's view, because it has the most details. If the leader does not respond,
 * returns the view of another node.
 */
export async function leaderView(client: Client, flags: ClientFlags): Promise<ClusterView> {
  const view = await client.cluster();
  const leader = view.members.find((member) => member.isLeader);
  if (leader === undefined || leader.id === view.node.id) return view;
  try {
    const timeoutMs = Math.max(1_000, Math.floor(flags.timeoutMs / 5));
    return await client.status(endpointAt(flags, leader.apiAddress), { timeoutMs });
  } catch {
    return (await viewsBehind(client, flags.endpoint, view, [leader])).get(leader.key) ?? view;
  }
}
