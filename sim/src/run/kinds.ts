import { AUTOPILOT_MUTANTS } from "../autopilot/autopilot-mutants.ts";
import { AUTOPILOT_FLOORS } from "../autopilot/autopilot-scene.ts";
import { simulateAutopilot } from "../autopilot/autopilot-simulation.ts";
import { GOSSIP_FLOORS } from "../gossip/gossip-floors.ts";
import { GOSSIP_MUTANTS } from "../gossip/gossip-mutants.ts";
import { simulateGossip } from "../gossip/gossip-simulation.ts";
import type { SimulationKind } from "../kernel/simulation-kind.ts";
import { NODES_FLOORS } from "../nodes/nodes-floors.ts";
import { NODES_MUTANTS } from "../nodes/nodes-mutants.ts";
import { simulateNodes } from "../nodes/nodes-simulation.ts";
import { RAFT_FLOORS } from "../raft/raft-floors.ts";
import { RAFT_MUTANTS } from "../raft/raft-mutants.ts";
import { simulateRaft } from "../raft/raft-simulation.ts";
import { REGISTRY_FLOORS } from "../registry/registry-floors.ts";
import { REGISTRY_MUTANTS } from "../registry/registry-mutants.ts";
import { simulateRegistry } from "../registry/registry-simulation.ts";

export const RAFT: SimulationKind = {
  name: "raft",
  floors: RAFT_FLOORS,
  mutants: RAFT_MUTANTS,
  simulate: simulateRaft,
};

export const GOSSIP: SimulationKind = {
  name: "gossip",
  floors: GOSSIP_FLOORS,
  mutants: GOSSIP_MUTANTS,
  simulate: simulateGossip,
};

export const NODES: SimulationKind = {
  name: "nodes",
  floors: NODES_FLOORS,
  mutants: NODES_MUTANTS,
  simulate: simulateNodes,
};

export const REGISTRY: SimulationKind = {
  name: "registry",
  floors: REGISTRY_FLOORS,
  mutants: REGISTRY_MUTANTS,
  simulate: simulateRegistry,
};

export const AUTOPILOT: SimulationKind = {
  name: "autopilot",
  floors: AUTOPILOT_FLOORS,
  mutants: AUTOPILOT_MUTANTS,
  simulate: simulateAutopilot,
};

export const KINDS: readonly SimulationKind[] = [RAFT, GOSSIP, NODES, REGISTRY, AUTOPILOT];
