import type { HardState, MemberKey } from "@caucus/raft";
import { Counters } from "../kernel/counters.ts";
import { Dice } from "../kernel/dice.ts";
import { Network, transitMsMax } from "../kernel/network.ts";
import { Scheduler } from "../kernel/scheduler.ts";
import type { SimulationRequest } from "../kernel/simulation-kind.ts";
import { Trace } from "../kernel/trace.ts";
import { NodesSuite, type NodesTruth } from "./checkers/nodes-suite.ts";
import { NodeMachine, type NodesCluster } from "./node-machine.ts";
import { NODES_FLOORS } from "./nodes-floors.ts";
import type { NodesSwarmOptions } from "./nodes-options.ts";
import type { SimulatedDirectory } from "./simulated-directory.ts";

/** Machines, networks and checkers. No process runs yet. */
export function createWorld(
  options: NodesSwarmOptions,
  print: SimulationRequest["print"],
): NodesCluster {
  const { seed } = options;
  const scheduler = new Scheduler();
  const counters = new Counters(NODES_FLOORS);
  const trace = new Trace(() => scheduler.nowMs, print);
  trace.print("start", 0, JSON.stringify(options));
  const directories = new Map<MemberKey, SimulatedDirectory>();
  const machines: NodeMachine[] = [];
  const network = (name: string, networkOptions: NodesSwarmOptions["network"]): Network =>
    new Network(options.plans.length, networkOptions, {
      scheduler,
      counters,
      dice: new Dice(seed, name),
    });
  const world: NodesCluster = {
    options,
    scheduler,
    counters,
    trace,
    suite: createSuite(options, directories),
    network: network("network", options.network),
    gossipNetwork: network("gossip network", options.gossipNetwork),
    dice: new Dice(seed, "world"),
    machines,
    directories,
    ended: new Map(),
    touched: new Set(),
    machineAt: (address) => machines.find((machine) => machine.address === address),
    machineOf: (key) => machines.find((machine) => machine.key === key),
  };
  for (const plan of options.plans) machines.push(new NodeMachine(world, plan));
  return world;
}

function createSuite(
  options: NodesSwarmOptions,
  directories: ReadonlyMap<MemberKey, SimulatedDirectory>,
): NodesSuite {
  const truth: NodesTruth = {
    heldDurably: (key, index, term) => directories.get(key)?.disk.heldDurably(index, term) === true,
    durableHardState: (key): HardState =>
      directories.get(key)?.disk.durable.log.hardState ?? { term: 0, vote: undefined },
    identityOf: (key) => directories.get(key)?.identity,
  };
  return new NodesSuite(truth, {
    isExclusive: !["alone", "forked", "rivals"].includes(options.founding),
    reachableMs: 2 * options.raft.electionTimeoutMs,
    replaceDeadAfterMs: options.deadVoterAfterMs,
    hasZones: options.plans.some(({ zone }) => zone !== undefined),
    settleMs: options.settleMs,
    transitMsMax: transitMsMax(options.network),
  });
}
