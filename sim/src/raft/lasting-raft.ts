import { encodeUtf8 } from "@caucus/base";
import { Dice } from "../kernel/dice.ts";
import type { LastingWorld } from "./lasting/lasting-world.ts";
import type { QuorumGuard } from "./quorum-guard.ts";
import type { RaftCluster } from "./raft-machine.ts";
import type { RaftNemesis } from "./raft-nemesis.ts";
import type { RaftOperator } from "./raft-operator.ts";

/** Long enough for a machine that flaps to leave and return twice, in election timeouts. */
const STEADY_TIMEOUTS = 8;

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
  const { disk, network, raft, seed } = world.options;
  const { electionTimeoutMs } = raft;
  const full = new Set<string>();
  return {
    ...world,
    dice: new Dice(seed, "lasting faults"),
    networks: [world.network],
    electionTimeoutMs,
    answerMs: 3 * electionTimeoutMs + 4 * Math.ceil(disk.syncMsMax + network.delayMsMax),
    steadyMs: STEADY_TIMEOUTS * electionTimeoutMs,
    limitMs,
    // Raft forwards no write, so its clients go to the leader.
    write(_machine, timeoutMs, answered) {
      const leader = operator.leader();
      const command = { kind: "delete", key: encodeUtf8("never written") } as const;
      leader?.enter(() =>
        leader.write(command, undefined, timeoutMs, ({ kind }) => kind === "applied" && answered()),
      );
    },
    reads: {
      read({ key }, timeoutMs, answered) {
        const node = world.machineOf(key)?.node;
        node?.enter(() =>
          node.read(
            () => true,
            timeoutMs,
            (seen) => seen && answered(),
          ),
        );
      },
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
