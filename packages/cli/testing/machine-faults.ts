import { writeFile } from "node:fs/promises";
import { eventually } from "@caucus/base/testing";
import type { NodeProcess } from "./node-process.ts";
import type { ProcessCluster, ProcessClusterOptions } from "./process-cluster.ts";

export interface MachineFaults {
  /** All connections to and from other members break. Clients and gossip get through. */
  readonly isCutOff?: boolean;
  /** No datagram arrives, and those that leave are empty. */
  readonly dropsDatagrams?: boolean;
  /** How far the wall clock is ahead. */
  readonly clockOffsetMs?: number;
}

/** What stays slow on one machine. The links of a cluster with a secret are not slowed, since TLS bypasses the hooks. */
export interface Lags {
  /** No write of the storage completes, not even one of the identity file. */
  readonly isDiskHung?: boolean;
  /** Each write of the storage takes so much longer. */
  readonly diskMs?: number;
  /** All that the node sends to other members is under way for so long. */
  readonly sendMs?: number;
  /** Each connection with another member brings at most so much. */
  readonly arrivingBytesPerSecond?: number;
}

/** The options of a cluster on whose nodes {@link setFaults} works. */
export const FAULTY_MACHINES: ProcessClusterOptions = {
  ports: "separate",
  nodeOptions: ["--import", new URL("./fault-hooks.ts", import.meta.url).href],
};

/** Replaces the faults of a running node. Resolves once they are in force. */
export async function setFaults(node: NodeProcess, faults: MachineFaults): Promise<void> {
  const text = JSON.stringify(faults);
  const printed = node.output.length;
  await writeFile(`${node.dataDirectory}.faults`, text);
  node.signal("SIGURG");
  await eventually(text, () => node.output.includes(`faults: ${text}`, printed));
}

/** Like {@link setFaults}, and each of the two ends what the other has set. A restart ends the lags too. */
export function setLags(node: NodeProcess, lags: Lags & MachineFaults): Promise<void> {
  return setFaults(node, lags);
}

/**
 * From now on, each direction of each connection between members, and each disk, is at times slow by
 * up to `delayMsMax`. That outlasts restarts and {@link setFaults}. The call ends all other faults.
 */
export async function setDelays(cluster: ProcessCluster, delayMsMax: number): Promise<void> {
  for (const node of cluster.nodes) {
    await writeFile(`${node.dataDirectory}.delays`, String(delayMsMax));
    if (node.isRunning) await setFaults(node, {});
  }
}
