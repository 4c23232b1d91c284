import { ownName, startCaucus } from "../systems/caucus-system.ts";
import type { System } from "../systems/system.ts";

export interface ClusterTrial {
  readonly system: System;
  /** Of the etcd API, in the order of the nodes. */
  readonly ports: readonly number[];
  /** Notes a failure instead of throwing it, so that a long run keeps its other figures. */
  check(title: string, body: () => unknown): Promise<boolean>;
}

/** Runs `body` on three members of Caucus, and then reports the checks that have failed. */
export async function runTrial(
  storage: string,
  body: (trial: ClusterTrial) => Promise<void>,
): Promise<void> {
  const failures = new Map<string, string>();
  const check: ClusterTrial["check"] = async (title, checked) => {
    try {
      await checked();
      return true;
    } catch (error) {
      const line = `FAILED: ${title}: ${(error as Error).message}`;
      console.error(line);
      if (!failures.has(title)) failures.set(title, line);
      return false;
    }
  };
  const system = await startCaucus(ownName(), undefined, [], 3, ["--storage", storage]);
  const ports = system.nodes.map(({ etcdPort }) => etcdPort ?? 0);
  await check("the run", () => body({ system, ports, check }));
  await system.stop();
  if (failures.size > 0) {
    process.exitCode = 1;
    for (const { label, output } of system.processes ?? [])
      console.error(`--- last output of node ${label}\n${output.slice(-4_000)}`);
  }
  console.log(`\n${[...failures.values()].join("\n") || "All checks hold."}`);
}
