/** Puts a second while the leader runs a tenth of the time. Both systems are asked through etcd's gateway. */
import { setTimeout as sleep } from "node:timers/promises";
import { ask } from "@caucus/cli/testing";
import { starve } from "@caucus/e2e/testing";
import { ownName, startCaucus } from "../systems/caucus-system.ts";
import { startEtcdSystem } from "../systems/etcd-system.ts";
import type { System } from "../systems/system.ts";

const WRITERS = 12;
const PAUSE_MS = 10;
const WINDOW_MS = 10_000;

export async function benchLimping(): Promise<void> {
  console.log(
    "| | before | in the first 10 s | after 30 s | failed calls |\n|---|---|---|---|---|",
  );
  for (const start of [() => startCaucus(ownName()), () => startEtcdSystem("etcd")]) {
    const system = await start();
    console.log(
      `| ${[system.name, ...(await measure(system).finally(() => system.stop()))].join(" | ")} |`,
    );
  }
}

async function measure({ nodes }: System): Promise<number[]> {
  let [puts, failed, isOver] = [0, 0, false];
  const writers = Array.from({ length: WRITERS }, async (_, n) => {
    const node = { apiAddress: `127.0.0.1:${nodes[n % nodes.length]?.etcdPort}` };
    for (const json = { key: btoa(`k${n}`), value: btoa("v") }; !isOver; await sleep(PAUSE_MS)) {
      if ((await ask(node, "/v3/kv/put", { json }).catch(() => undefined))?.status === 200) puts++;
      else failed++;
    }
  });
  const rate = async (): Promise<number> => {
    const before = puts;
    await sleep(WINDOW_MS);
    return Math.round((1_000 * (puts - before)) / WINDOW_MS);
  };
  const rates = [await rate()];
  using _ = starve(nodes.slice(0, 1).map(({ pid }) => pid));
  rates.push(await rate());
  await sleep(2 * WINDOW_MS);
  rates.push(await rate());
  isOver = true;
  await Promise.all(writers);
  return [...rates, failed];
}
