/** The locks within which this process runs, as the `caucus lock` commands around it have told it. */
import type { Client } from "@caucus/client";
import type { Environment } from "../../framework/config/read-environment.ts";

/** `TOKEN:NAME` of the locks around the innermost one. It is no option, so it lacks their prefix. */
const OUTER = "OUTER_CAUCUS_LOCKS";

function entryOf(name: string, token: number | string): string {
  return `${token}:${Buffer.from(name).toString("base64url")}`;
}

function enclosing(environment: Environment): readonly string[] {
  const { CAUCUS_LOCK: name, CAUCUS_LOCK_TOKEN: token, [OUTER]: outer } = environment;
  return name && token ? [...(outer?.split(" ") ?? []), entryOf(name, token)] : [];
}

/** The variables for a command that runs under this lock. */
export function lockVariables(environment: Environment, name: string, token: number): Environment {
  const outer = enclosing(environment).join(" ");
  return { ...(outer && { [OUTER]: outer }), CAUCUS_LOCK: name, CAUCUS_LOCK_TOKEN: `${token}` };
}

/** Whether the lock is held by a command around this process, which would wait for it in turn. */
export async function isInside(
  client: Client,
  environment: Environment,
  name: string,
): Promise<boolean> {
  const entries = enclosing(environment);
  if (!entries.some((entry) => entry.endsWith(entryOf(name, "")))) return false;
  const { holder } = await client.showLock(name);
  return holder !== undefined && entries.includes(entryOf(name, holder.token));
}
