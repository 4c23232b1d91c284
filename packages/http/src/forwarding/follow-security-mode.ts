import { setTimeout as sleep } from "node:timers/promises";
import type { NodeSecurity } from "@caucus/security";
import type { Forwarder } from "./forwarder.ts";

const PAUSE_MS = 1_000;

/**
 * H134: takes an agent out of mixed mode once a member refuses anonymous requests. Otherwise one
 * forgotten agent would take plain gossip from anybody, and pass it on under its seal.
 */
export async function followSecurityMode(
  security: NodeSecurity,
  forwarder: Forwarder,
  stopping: AbortSignal,
): Promise<void> {
  while (security.mode === "mixed" && !stopping.aborted) {
    const objection = await forwarder.objection(undefined, "cluster:view");
    if (objection?.code === "unauthenticated") security.require();
    else await sleep(PAUSE_MS, undefined, { ref: false });
  }
}
