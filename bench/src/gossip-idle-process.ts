/** One run of gossip-idle.ts. Takes the number of members and `plain` or `sealed`; prints JSON. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Chitchat,
  createChitchat,
  formatSocketAddress,
  type SealOptions,
} from "@caucus/chitchat";

const INTERVAL_MS = 500;
/** With so little to do, it takes this long until the code is compiled and the heap has settled. */
const WARM_UP_MS = 30_000;
const MEASURED_MS = 30_000;
const KEYS = [{ id: 1, key: randomBytes(32) }];
const SEAL: SealOptions = { mode: () => "required", keys: () => KEYS };

export interface IdleUsage {
  /** Of one core. */
  readonly cpuPercent: number;
  readonly rssMb: number;
}

const [members, kind] = process.argv.slice(2);
console.log(JSON.stringify(await measure(Number(members), kind === "sealed" ? SEAL : undefined)));

async function measure(size: number, seal: SealOptions | undefined): Promise<IdleUsage> {
  const nodes: Chitchat[] = [];
  for (let at = 0; at < size; at++) {
    const seeds = nodes.slice(0, 1).map((node) => formatSocketAddress(node.listenAddress));
    const nodeId = `node-${10_001 + at}`;
    nodes.push(await createChitchat({ nodeId, seal, seeds, gossipIntervalMs: INTERVAL_MS }));
  }
  for (let tries = 0; tries < 200; tries++) {
    if (nodes.every((node) => node.liveNodes().length === size)) break;
    await sleep(100);
  }
  // The first exchange of two nodes takes more round trips. In an idle cluster, that is long past.
  for (const [at, node] of nodes.entries()) {
    for (const other of nodes.toSpliced(at, 1)) node.gossip(other.listenAddress);
    await sleep(size / 2);
  }
  await sleep(WARM_UP_MS);
  const usage = process.cpuUsage();
  const startMs = performance.now();
  await sleep(MEASURED_MS);
  const { user, system } = process.cpuUsage(usage);
  const share = (user + system) / 10 / (performance.now() - startMs);
  for (const node of nodes) await node.close();
  return { cpuPercent: share, rssMb: Math.round(process.memoryUsage().rss / 1_048_576) };
}
