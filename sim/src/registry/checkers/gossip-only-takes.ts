import type { ServiceEntry } from "@caucus/registry";
import type { Report } from "../../kernel/violation.ts";

/** V7: `isInTouch` says that the node has heard its leader for a while. Returns whether entries were taken out. */
export function checkGossipOnlyTakes(
  entries: readonly Pick<ServiceEntry, "status">[],
  available: readonly Pick<ServiceEntry, "status">[],
  isInTouch: boolean,
  report: Report,
): boolean {
  const healthy = entries.filter(({ status }) => status !== "critical");
  const isFewer = available.length < healthy.length;
  if (available.some((entry) => !healthy.includes(entry)))
    report("an entry is available that is not healthy");
  if (isFewer && available.length === 0) report("the last healthy entries were taken out");
  if (isFewer && isInTouch) report("gossip has counted on a node that hears its leader");
  return isFewer;
}
