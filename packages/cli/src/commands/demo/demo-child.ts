import { describeExit, type SpawnedNode } from "../../launch/spawn-node.ts";
import type { DemoOutput } from "./demo-output.ts";

/** One process of a node of the demo. */
export interface DemoChild extends SpawnedNode {
  readonly label: number;
}

/** Not SIGUSR1, which Node.js blocks under --disable-sigusr1. */
const REVIVE_SIGNAL = "SIGUSR2";

/** Reports nodes that end, and restarts them when the demo receives {@link REVIVE_SIGNAL}. */
export function reviveOnSignal(
  children: readonly DemoChild[],
  start: (label: number) => DemoChild,
  output: DemoOutput,
): { dispose(): void } {
  const ended = new Set<number>();
  let isOver = false;
  const report = async (child: DemoChild): Promise<void> => {
    const end = await child.ended;
    output.say(`node ${child.label} has ended (${describeExit(end)})`);
    if (isOver) return;
    ended.add(child.label);
    output.say(`to start it again: kill -${REVIVE_SIGNAL.slice(3)} ${process.pid}`);
  };
  const revive = (): void => {
    for (const label of ended) {
      const child = start(label);
      output.say(`node ${label} is starting again, pid ${child.pid}`);
      void report(child);
    }
    ended.clear();
  };
  for (const child of children) void report(child);
  process.on(REVIVE_SIGNAL, revive);
  return {
    dispose(): void {
      isOver = true;
      process.off(REVIVE_SIGNAL, revive);
    },
  };
}
