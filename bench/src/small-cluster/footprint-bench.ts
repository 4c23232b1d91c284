/** `npm run bench footprint`: the memory and wake-ups of small nodes. It exits with 1 if a limit is missed. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { assert } from "@caucus/base";
import { eventually, freePorts } from "@caucus/base/testing";
import { AgentProcess, ask, type NodeProcess } from "@caucus/cli/testing";
import { medianOf } from "../report/median.ts";
import { compareFresh, RUN_OPTIONS, readRows, type Turn } from "../runs/fresh-runs.ts";
import { peakMegabytes, residentMegabytes, threadsOf } from "../systems/process-usage.ts";
import type { System } from "../systems/system.ts";
import { put } from "./rest-bench.ts";

const SETTLE_MS = 10_000;
const REST_MS = 10_000;
const MB_PER_MIB = 1.048_576;

const ROWS = {
  member: "one member at rest, MiB",
  agent: "an agent at rest, MiB",
  peak: "the member's peak under 45,000 small puts, MiB",
  command: "the peak of `caucus kv get` with CAUCUS_DATA_DIR, MiB",
} as const;
const MIB_MAX: Readonly<Record<keyof typeof ROWS, number>> = {
  member: 165,
  agent: 135,
  peak: 310,
  command: 65,
};

/** The system's record of a child's peak would include the memory of its parent. */
const PRINT_PEAK =
  'data:text/javascript,process.on("exit",()=>process.stdout.write(process.getBuiltinModule("fs").readFileSync("/proc/self/status")))';

export async function benchFootprint(args: readonly string[]): Promise<void> {
  const options = { rows: { type: "string" }, ...RUN_OPTIONS } as const;
  const { values } = parseArgs({ args: [...args], options });
  const rows = readRows(["memory", "wake-ups"], values.rows);
  const title = `Node.js ${process.versions.node}, ${hasCachedCode() ? "with" : "without"} cached code`;
  const figures = await compareFresh(title, { ...values, "no-etcd": true }, async (turn) => {
    if (rows.includes("memory")) await turn.withSystem(1, (system) => measureMemory(turn, system));
    if (rows.includes("wake-ups"))
      await turn.withSystem(3, (system) => measureWakeUps(turn, system));
  });
  for (const [row, mibMax] of Object.entries(MIB_MAX)) {
    const name = ROWS[row as keyof typeof ROWS];
    const [own] = figures[name] ?? [];
    if (own === undefined || medianOf(own) <= mibMax) continue;
    console.error(`${name}: the limit is ${mibMax}`);
    process.exitCode = 1;
  }
}

/** Whether this Node.js has made the build, and so finds the code that V8 has compiled for it. */
export function hasCachedCode(): boolean {
  const { arch, platform, version, versions } = process;
  const name = `node-${version}-${versions.v8}-${platform}-${arch}.cache`;
  return existsSync(
    new URL(`../../../dist/node_modules/@caucus/cli/bundle/${name}`, import.meta.url),
  );
}

async function measureMemory(turn: Turn, system: System): Promise<void> {
  const [member] = system.processes as [NodeProcess];
  const note = (row: keyof typeof ROWS, mb: number): void => turn.note(ROWS[row], mb / MB_PER_MIB);
  await besideAgent(system, async (agent) => {
    note("member", residentMegabytes(member.pid));
    note("agent", residentMegabytes(agent.pid));
  });
  await put(system, 45_000, 64);
  note("peak", peakMegabytes(member.pid));
  const env = { CAUCUS_DATA_DIR: "/data", CAUCUS_ENDPOINT: member.apiAddress };
  const command = ["--import", PRINT_PEAK, member.program, "kv", "get", "key-0"];
  const { status, stdout } = spawnSync(process.execPath, command, { env, encoding: "utf8" });
  assert(status === 0, "caucus kv get has failed");
  turn.note(ROWS.command, Number(/VmHWM:\s+(\d+)/.exec(stdout)?.[1]) / 1_024);
}

/** The first scrape starts the observers of a process, and most nodes in use are scraped. */
function measureWakeUps(turn: Turn, system: System): Promise<void> {
  const [leader, follower] = system.processes as [NodeProcess, NodeProcess];
  return besideAgent(system, async (agent) => {
    const nodes = Object.entries({
      "the leader": leader,
      "a follower": follower,
      "an agent": agent,
    });
    for (const [, node] of nodes) await ask(node, "/metrics/prometheus");
    const counted = (): number[] => nodes.map(([, { pid }]) => threadsOf(pid)[0]?.wakeUps ?? 0);
    const [before, beganMs] = [counted(), performance.now()];
    await sleep(REST_MS);
    const [after, seconds] = [counted(), (performance.now() - beganMs) / 1_000];
    for (const [at, [name]] of nodes.entries()) {
      const wakeUps = Number(after[at]) - Number(before[at]);
      turn.note(`wake-ups a second of the main thread of ${name}`, wakeUps / seconds);
    }
  });
}

/** Starts an agent of the same build, and calls `body` once it has rested. */
async function besideAgent(
  { processes = [] }: System,
  body: (agent: AgentProcess) => Promise<void>,
): Promise<void> {
  const [port] = await freePorts(1);
  const seeds = processes.map(({ apiAddress }) => apiAddress).join();
  const agent = new AgentProcess("agent", `127.0.0.1:${port}`, ["--seed", seeds]);
  agent.program = processes[0]?.program ?? agent.program;
  try {
    await agent.start();
    await eventually(
      "the agent is ready",
      async () => (await ask(agent, "/readyz")).status === 200,
    );
    await sleep(SETTLE_MS);
    await body(agent);
  } finally {
    await agent.kill();
  }
}
