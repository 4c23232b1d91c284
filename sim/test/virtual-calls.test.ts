/** The simulator's calls between nodes keep the contract of any transport, in virtual time. */
import type { NodeCallHandler } from "@caucus/rpc";
import { testNodeCalls } from "@caucus/rpc/testing";
import { Counters } from "../src/kernel/counters.ts";
import { Dice } from "../src/kernel/dice.ts";
import { Network } from "../src/kernel/network.ts";
import { Scheduler } from "../src/kernel/scheduler.ts";
import type { NodeProcess } from "../src/nodes/node-process.ts";
import { NODES_FLOORS } from "../src/nodes/nodes-floors.ts";
import type { NodesWorld } from "../src/nodes/nodes-world.ts";
import { VirtualCalls } from "../src/nodes/virtual-calls.ts";

const NETWORK = {
  ...{ lossRate: 0, duplicateRate: 0, reorderRate: 0, longDelayRate: 0 },
  ...{ delayMsMin: 1, delayMsMax: 5, ordered: true },
};

testNodeCalls("simulated", async (handler) => {
  const scheduler = new Scheduler();
  const environment = { scheduler, dice: new Dice(1, "net"), counters: new Counters(NODES_FLOORS) };
  const processOf = (label: number, listener: Partial<NodeCallHandler> | undefined) => ({
    ...{ label, listener, machine: { clock: { rate: 1 } }, identity: { cluster: "c".repeat(32) } },
    ...{ granted: () => {}, withdrawn: () => {} },
    enter: (event: () => void) => event(),
  });
  const machines = [
    { label: 1, process: processOf(1, undefined) },
    { label: 2, process: processOf(2, handler) },
    { label: 3, process: undefined },
  ];
  const world = {
    scheduler,
    network: new Network(3, NETWORK, environment),
    machineAt: (address: string) => machines[Number(address) - 1],
  };
  const asker = machines[0]?.process as unknown as NodeProcess;
  const calls = new VirtualCalls(world as unknown as NodesWorld, asker, "proved");
  return {
    ...{ calls, address: "2", deadAddress: "3", caller: "proved" },
    async until(what, isSo) {
      while (!isSo()) {
        const isOver = !scheduler.step();
        // Awaited promises may continue now, and schedule more events.
        await new Promise(setImmediate);
        if (isOver && !isSo() && !scheduler.step()) throw new Error(`never happens: ${what}`);
      }
    },
    stop: async () => {},
  };
});
