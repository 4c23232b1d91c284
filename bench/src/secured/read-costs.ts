/**
 * Takes apart what security adds to a read. Two equal clusters differ by more than that, so this asks
 * one cluster in mixed mode in three ways, in turn with a bare Fastify that shows what TLS alone costs.
 */
import { createSecret } from "@caucus/security";
import type { HttpTarget } from "../http-load.ts";
import { medianText } from "../median.ts";
import { printTable } from "../print-table.ts";
import { startBare } from "../product/bare-system.ts";
import { startCaucusWith } from "../product/caucus-system.ts";
import {
  fill,
  type Measurement,
  measureCase,
  type RoundsOptions,
  warmUp,
} from "../product/rounds.ts";
import type { System } from "../product/system.ts";

const READS = {
  operation: "local read",
  connections: 64,
  at: "all nodes",
  valueBytes: 100,
} as const;

export async function measureReadCosts(options: RoundsOptions): Promise<void> {
  const token = await startCaucusWith("TLS and a token", {
    secret: createSecret(),
    formedBy: (addresses) => ["--join", addresses.join(), "--security-mode", "mixed"],
  });
  const tls = askedWith(token, "TLS", { token: undefined });
  const plain = askedWith(tls, "plain", { ca: undefined });
  const bare = await startBare("bare Fastify", false);
  const bareTls = await startBare("bare Fastify with TLS", true);
  const systems = [plain, tls, token, bare, bareTls];
  await fill(token, READS.valueBytes);
  await warmUp(systems, READS.operation);
  const result = await measureCase(systems, READS, options);
  for (const system of [token, bare, bareTls]) await system.stop();

  const roundsOf = (system: System): readonly Measurement[] =>
    result.systems[systems.indexOf(system)]?.rounds ?? [];
  const row = (before: System, after: System): readonly string[] => {
    const pairs = roundsOf(before).map((old, round) => ({
      old,
      now: roundsOf(after)[round] ?? old,
    }));
    return [
      `${before.name} → ${after.name}`,
      medianText(
        pairs.map(({ now, old }) => now.perSecond / old.perSecond),
        2,
      ),
      medianText(
        pairs.map(({ now, old }) => now.processorMicros - old.processorMicros),
        0,
      ),
    ];
  };
  console.log();
  printTable(
    ["a local read", "throughput (95 %)", "more CPU µs (95 %)"],
    [row(bare, bareTls), row(plain, tls), row(tls, token), row(plain, token)],
  );
}

function askedWith(system: System, name: string, access: Pick<HttpTarget, "ca" | "token">): System {
  return { ...system, name, nodes: system.nodes.map((node) => ({ ...node, ...access })) };
}
