/** `npm run bench beyond`: three members with more data than etcd takes, operated under writes. */
import assert from "node:assert/strict";
import { rm, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { parseArgs } from "node:util";
import { eventually } from "@caucus/base/testing";
import { clusterView, haveVoters } from "@caucus/cli/testing";
import { compact } from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import type { Fields } from "../etcd-client/fields.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { usageError } from "../product/product-options.ts";
import { grouped, printTable } from "../report/print-table.ts";
import { type ClusterTrial, runTrial } from "../runs/cluster-trial.ts";
import { readSize, SIZE_OPTIONS } from "../runs/sized-runs.ts";
import { diskMegabytes, peakMegabytes } from "../systems/process-usage.ts";
import { backUp, caughtUp, LargeStore, VALUE_BYTES } from "./large-store.ts";
import { SteadyWriter } from "./steady-writer.ts";

const MEMORY_MEGABYTES_MAX = 1_000;
const KILL = "kill -9 the leader, until it has caught up";
/** Fields of the answer to `Status`. */
const STATUS = { term: 6, isLearner: 10 } as const;

export async function benchBeyond(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({ args: [...args], options: SIZE_OPTIONS });
  const store = new LargeStore(readSize(values)(5_000_000));
  // There are three copies, a backup and the logs. LMDB does not compress, and leaves gaps in its pages.
  const needed = store.keys * VALUE_BYTES * (values.storage === "lmdb" ? 10 : 5);
  const { bavail, frsize } = await statfs(tmpdir());
  if (bavail * frsize < needed) {
    const [wanted, free] = [needed, bavail * frsize].map((bytes) => (bytes / 1e9).toFixed(1));
    throw usageError(`${tmpdir()} must have ${wanted} GB free, not ${free}; set TMPDIR or --scale`);
  }
  await runTrial(values.storage, (trial) =>
    measure(trial, store).finally(() => printLeaders(trial)),
  );
}

/** Shows why each term began: a hand-over is logged by the leader before, and an election is not. */
function printLeaders({ system: { processes = [] } }: ClusterTrial): void {
  const lines = processes.flatMap(({ label, output }) =>
    output
      .split("\n")
      .filter((line) => /hand(ing|ed)? over|this node is (now|no longer) the leader/.test(line))
      .map((line) => `${line} (node ${label})`),
  );
  console.log(`\n${lines.sort().join("\n")}`);
}

async function measure(trial: ClusterTrial, store: LargeStore): Promise<void> {
  const { check, ports, system } = trial;
  using writer = new SteadyWriter(ports);
  const latestTerm = async (): Promise<number> => {
    const termOf = async (port: number): Promise<number> =>
      (await askOnce(port, "Status")).number(STATUS.term);
    return Math.max(...(await Promise.all(ports.map((port) => termOf(port).catch(() => 0)))));
  };
  let term = await latestTerm();
  printTable(
    ["three members", "s", "longest pause of writes, ms", "term", "peak MB", "disk MB"],
    [],
  );
  for (const [at, [title, step]] of Object.entries(stepsOf(trial, store, writer)).entries()) {
    const [beganMs, termBefore] = [performance.now(), term];
    const isDone = await check(title, step);
    const seconds = `${((performance.now() - beganMs) / 1_000).toFixed(1)}${isDone ? "" : ", FAILED"}`;
    await check(`writes after "${title}"`, () => writer.nextWrite());
    term = await latestTerm();
    // A step kills a member only at its start, so this sees the peak of every process.
    const peaks = system.nodes.map(({ pid }) => peakMegabytes(pid));
    const disks = system.nodes.map(({ dataDirectory = "" }) => diskMegabytes(dataDirectory));
    const sizes = [peaks, disks].map((each) => each.map(Math.round).join(", "));
    console.log(
      `| ${[title, seconds, writer.takeGapMs().toFixed(0), term, ...sizes].join(" | ")} |`,
    );
    await check(`the term in "${title}"`, () =>
      assert.equal(term > termBefore, title === KILL, `it went from ${termBefore} to ${term}`),
    );
    await check("peak memory", () =>
      assert.ok(Math.max(...peaks) < MEMORY_MEGABYTES_MAX, `${sizes[0]} MB after "${title}"`),
    );
    // Without the whole store, the other figures would mislead.
    if (at === 0 && !isDone) return;
  }
}

function stepsOf(
  { ports, system: { processes = [] } }: ClusterTrial,
  store: LargeStore,
  writer: SteadyWriter,
): Record<string, () => Promise<unknown>> {
  const [first = 0] = ports;
  const restart = async (role: "leader" | "empty follower"): Promise<void> => {
    const views = await Promise.all(processes.map(clusterView));
    const at = processes.findLastIndex(
      ({ label }, own) => (views[own]?.leader?.id === label) === (role === "leader"),
    );
    const [node, port = 0] = [processes[at], ports[at]];
    assert.ok(node !== undefined, "there is no leader");
    await node.kill("SIGKILL");
    if (role !== "leader") await rm(node.dataDirectory, { recursive: true });
    await writer.nextWrite();
    await node.start();
    await caughtUp(port, await writer.nextWrite());
    // The first write may have come in a snapshot, with minutes of the log still to follow.
    await caughtUp(port, await writer.nextWrite());
    await eventually(
      "the member votes",
      async () => (await askOnce(port, "Status")).number(STATUS.isLearner) === 0,
    );
    await haveVoters(processes, [1, 2, 3]);
  };
  return {
    [`fill ${grouped(store.keys)} values`]: () => store.fill(first),
    [KILL]: () => restart("leader"),
    "replace a follower, until the new one votes": () => restart("empty follower"),
    "back up": () => backUp(first),
    async compact(): Promise<void> {
      using client = new KvClient(first);
      await compact(client, (await writer.nextWrite()).revision);
    },
    async "compare the hashes"(): Promise<void> {
      const last = await writer.nextWrite();
      await Promise.all(ports.map((port) => caughtUp(port, last)));
      const answers = await Promise.all(
        ports.map((port) => askOnce(port, "HashKV", last.revision)),
      );
      const hashes = answers.map(
        (answer) => `${answer.number(2)} from revision ${answer.number(3)}`,
      );
      assert.equal(new Set(hashes).size, 1, `the hashes are ${hashes.join(", ")}`);
    },
    async "find all acknowledged writes"(): Promise<void> {
      for (const port of ports) await writer.check(port);
    },
    async "count and sample the values"(): Promise<void> {
      for (const port of ports) await store.check(port);
    },
  };
}

async function askOnce(
  port: number,
  method: "Status" | "HashKV",
  revision?: number,
): Promise<Fields> {
  using client = new KvClient(port);
  return await client.ask(method, message(revision));
}
