/**
 * A node that gossips announces one service, by default `api_gateway`, and the registry mirrors that
 * as an instance. Consul's API and DNS leave out the default, since nobody asked for it.
 */
import type { Client, ServiceSummary } from "@caucus/client";

export const ANNOUNCED_ID = "caucus-announced";
export const DEFAULT_SERVICE = "api_gateway";

/** Lists the services, without the default one unless somebody has registered or chosen it. */
export function serviceLister(
  client: Client,
): (signal: AbortSignal) => Promise<readonly ServiceSummary[]> {
  let checked = { index: -1, isUsed: false };
  return async (signal) => {
    const all = await client.services.list({ signal });
    const summary = all.find(({ name }) => name === DEFAULT_SERVICE);
    if (summary !== undefined && summary.index !== checked.index) {
      const { instances } = await client.services.show(DEFAULT_SERVICE, { signal });
      const isUsed = instances.some(({ id, meta }) => id !== ANNOUNCED_ID || "chosen" in meta);
      checked = { index: summary.index, isUsed };
    }
    return all.filter((each) => each !== summary || checked.isUsed);
  };
}
