import { Dice } from "../kernel/dice.ts";
import { read, write } from "./idle-requests.ts";
import { type LastingWorld, lastingTimes } from "./lasting/lasting-world.ts";
import type { QuorumGuard } from "./quorum-guard.ts";
import type { RaftCluster } from "./raft-machine.ts";
import type { RaftNemesis } from "./raft-nemesis.ts";
import type { RaftOperator } from "./raft-operator.ts";

export interface LastingRaftParts {
  readonly world: RaftCluster;
  readonly guard: QuorumGuard;
  readonly nemesis: RaftNemesis;
  readonly operator: RaftOperator;
  readonly limitMs: number;
}

/** A simulation of Raft, as the phases of lasting faults see it. */
export function lastingRaft(parts: LastingRaftParts): LastingWorld {
  const { guard, limitMs, nemesis, operator, world } = parts;
  const full = new Set<string>();
  return {
    ...world,
    dice: new Dice(world.options.seed, "lasting faults"),
    networks: [world.network],
    ...lastingTimes(world.options),
    limitMs,
    // Raft forwards no write, so its clients go to the leader.
    write: (_machine, timeoutMs, answered) => write(operator.leader(), timeoutMs, answered),
    reads: {
      read: ({ key }, timeoutMs, answered) => read(world.machineOf(key)?.node, timeoutMs, answered),
    },
    voterSets: () => guard.voterSets(),
    isIntact: (key) => guard.isIntact(key),
    setFull({ key }, isFull) {
      if (isFull) full.add(key);
      else full.delete(key);
      for (const { node } of world.machines) node?.setFullDisks([...full], full.has(node.key));
    },
    leftAlone: nemesis.leftAlone,
    observe: (checker) => world.suite.observe(checker),
  };
}
