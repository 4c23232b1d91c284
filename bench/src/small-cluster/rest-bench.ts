/** `npm run bench rest`: what three new nodes cost while they do nothing, or little. */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { assert } from "@caucus/base";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields, revisionOf } from "../etcd-client/fields.ts";
import { Connection } from "../load/grpc-load.ts";
import { readCount } from "../product/product-options.ts";
import { textOf } from "../product/rounds.ts";
import {
  type Comparison,
  compareFresh,
  processorMsOf,
  RUN_OPTIONS,
  readRows,
} from "../runs/fresh-runs.ts";
import { residentMegabytes } from "../systems/process-usage.ts";
import type { System, SystemNode } from "../systems/system.ts";

const REST_MS = 5_000;
const FAILOVER_MS_MAX = 30_000;
const FIRST_PUTS = 1_500;
const LOAD = { puts: 30_000, gets: 60_000, connections: 64 } as const;

export async function benchRest(args: readonly string[]): Promise<Comparison> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      settle: { type: "string", default: "10" },
      rows: { type: "string" },
      ...RUN_OPTIONS,
    },
  });
  const rows = readRows(["rest", "puts", "load", "failover"], values.rows);
  const settleMs = 1_000 * readCount("--settle", values.settle, 3_600);
  return compareFresh("three nodes", values, (turn) =>
    turn.withSystem(3, async (system) => {
      if (rows.includes("rest")) {
        await sleep(system.isCompiled === true ? settleMs / 5 : settleMs);
        const [beforeMs, beganMs] = [processorMsOf(system), performance.now()];
        await sleep(REST_MS);
        const share = (processorMsOf(system) - beforeMs) / (performance.now() - beganMs);
        turn.note("processor time at rest, ms a second", 1_000 * share);
        turn.note("memory of the largest node at rest, MB", megabytesOf(system));
      }
      if (rows.includes("puts")) {
        await turn.measure(
          system,
          "one client's first 1,500 puts, ms each",
          async () => (await put(system, FIRST_PUTS, 1)) / FIRST_PUTS,
        );
      }
      if (rows.includes("load")) {
        await turn.measure(system, "30,000 puts on 64 connections, ms", () =>
          put(system, LOAD.puts, LOAD.connections),
        );
        turn.note("memory of the largest node under load, MB", megabytesOf(system));
        await turn.measure(system, "60,000 linearizable gets on 64 connections, ms", () =>
          get(system),
        );
      }
      if (rows.includes("failover"))
        turn.note("from kill -9 of the leader to the next put, ms", await failOver(system));
    }),
  );
}

export async function put(system: System, puts: number, connections: number): Promise<number> {
  const revisions = new Set<number>();
  const ms = await call(system, "Put", puts, connections, (answer) =>
    revisions.add(revisionOf(answer)),
  );
  assert(revisions.size === puts, "two puts have the same revision");
  return ms;
}

function get(system: System): Promise<number> {
  return call(system, "Range", LOAD.gets, LOAD.connections, (answer) =>
    assert(answer.number(4) === 1, "a get has not found its key"),
  );
}

/** The first connection is to the leader. Returns the whole time, in ms. */
async function call(
  { nodes }: System,
  method: "Put" | "Range",
  calls: number,
  connections: number,
  check: (answer: Fields) => void,
): Promise<number> {
  const [value, answer] = [method === "Put" ? textOf(100) : undefined, new Fields()];
  let next = 0;
  const loop = async (_: unknown, place: number): Promise<void> => {
    const { etcdPort = 0, host } = nodes[place % nodes.length] as SystemNode;
    const connection = new Connection({ host, port: etcdPort }, `/etcdserverpb.KV/${method}`);
    while (next < calls) {
      await connection.call(message(`key-${next++ % 1_000}`, value));
      check(answer.read(connection.answer as Buffer));
    }
    connection.socket.destroy();
  };
  const beganMs = performance.now();
  await Promise.all(Array.from({ length: connections }, loop));
  return performance.now() - beganMs;
}

/** Begins a put every 20 ms without waiting, because one that went to the dead leader may take seconds to fail. */
async function failOver({ nodes }: System): Promise<number> {
  const ending = new AbortController();
  const signal = AbortSignal.any([ending.signal, AbortSignal.timeout(FAILOVER_MS_MAX)]);
  process.kill((nodes[0] as SystemNode).pid, "SIGKILL");
  const killedMs = performance.now();
  let tookMs = Number.NaN;
  for (let sent = 0; !signal.aborted; await sleep(20)) {
    const { etcdPort, host } = nodes[1 + (sent++ % 2)] as SystemNode;
    const request = { method: "POST", body: '{"key":"aw=="}', signal };
    fetch(`http://${host}:${etcdPort}/v3/kv/put`, request).then(
      ({ ok }) => {
        if (!ok || signal.aborted) return;
        tookMs = performance.now() - killedMs;
        ending.abort();
      },
      () => {},
    );
  }
  return tookMs;
}

function megabytesOf({ nodes }: System): number {
  return Math.max(...nodes.map(({ pid }) => residentMegabytes(pid)));
}
