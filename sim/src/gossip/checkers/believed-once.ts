import { createHash } from "node:crypto";
import type { Report } from "../../kernel/violation.ts";
import type { GossipChecker, ObservedProcess } from "./gossip-checker.ts";

interface Origin {
  /** The processes that ran when it was sealed, with the time on their clocks. */
  readonly clocks: ReadonlyMap<ObservedProcess, number>;
  isBelieved: boolean;
}

/**
 * In mode `required`, a datagram changes something only if a node has sealed exactly these bytes
 * (G26), only once (G28), and only in a process that ran at that time, a short while ago (G29).
 * Every message that a process reads changes at least its own heartbeat.
 */
export function believedOnce(report: Report): GossipChecker {
  const running = new Set<ObservedProcess>();
  const origins = new Map<string, Origin>();
  let arrived: Uint8Array | undefined;
  return {
    started: (process) => running.add(process),
    ended: (process) => running.delete(process),
    sealed(_process, { datagram }) {
      const clocks = new Map([...running].map((process) => [process, process.nowMs]));
      origins.set(hashOf(datagram), { clocks, isBelieved: false });
    },
    received(process, datagram) {
      if (process.seal?.mode() === "required") arrived = datagram;
    },
    changed(process) {
      if (arrived === undefined) return;
      const origin = origins.get(hashOf(arrived));
      arrived = undefined;
      const flaw = flawOf(origin, process);
      if (flaw !== undefined) report(`node ${process.label} believes a datagram that ${flaw}`);
      if (origin !== undefined) origin.isBelieved = true;
    },
    stepped() {
      arrived = undefined;
    },
  };
}

function flawOf(origin: Origin | undefined, process: ObservedProcess): string | undefined {
  if (origin === undefined) return "no node has sealed";
  if (origin.isBelieved) return "was believed before";
  const sealedMs = origin.clocks.get(process);
  if (sealedMs === undefined) return "was sealed before its start";
  const ageMs = process.nowMs - sealedMs;
  return ageMs > (process.seal?.ageMsMax ?? 0) ? `is ${Math.round(ageMs)} ms old` : undefined;
}

function hashOf(datagram: Uint8Array): string {
  return createHash("sha256").update(datagram).digest("base64");
}
