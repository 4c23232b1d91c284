import { type Logger, whyUnserved } from "@caucus/base";
import type { RegistryCommand } from "@caucus/kv";
import type { Follower } from "./follower.ts";
import type { ClusterLink } from "./ports.ts";

/** In whose name a command is written: the node's own link, or one of its clients. */
export type Credential = Pick<ClusterLink, "write">;

/**
 * Writes a command with this credential and no other. Resolves with whether the node's copy has shown
 * the result in time.
 */
export async function writeAs(
  credential: Credential,
  command: RegistryCommand,
  { follower, logger }: { readonly follower: Follower; readonly logger?: Logger },
): Promise<boolean> {
  const isShown = await follower.reach(await credential.write(command));
  // Consul's API has no place for a warning in its answer.
  const part = command.kind === "register-entry" ? command.instance : command;
  if (part !== undefined && "registration" in part) {
    const why = whyUnserved(part.registration.id, part.registration.address);
    if (why !== undefined) logger?.warn(why);
  }
  return isShown;
}
