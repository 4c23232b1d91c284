import { setTimeout as sleep } from "node:timers/promises";
import type { WriteOptions } from "@caucus/client";
import type { NodeConf } from "./node-conf.ts";
import type { ClusterReport } from "./on-directory.ts";

/** Written and read back by the test. */
const TEST_KEY = "test:timestamp";

/** How long a node may take to catch up. */
const REPLICATION_LIMIT_MS = 5_000;
const POLL_MS = 50;

export interface TestedNode {
  readonly name: string;
  readonly healthy: boolean;
  /** The node's value of the test key. */
  readonly value: string | null;
}

export interface TestResult {
  readonly passed: boolean;
  readonly nodes: readonly TestedNode[];
}

/** Checks the health of every node, writes a key, and reads it from each node. */
export async function testNodes(
  confs: readonly NodeConf[],
  value: string,
  report: ClusterReport,
  lock: WriteOptions["lock"],
): Promise<TestResult> {
  const endpoints = confs.map(({ endpoint }) => endpoint);
  const healthy = new Set<NodeConf>();
  for (const conf of confs) {
    report.info(`Checking ${conf.node.name}...`);
    if (await isHealthy(conf, report)) healthy.add(conf);
  }
  report.info("Setting a test key...");
  const isWritten = await attempt(report, async () => {
    const receipt = await confs[0]?.client(undefined, endpoints).write(TEST_KEY, value, { lock });
    report.success(`${TEST_KEY} is ${JSON.stringify(value)} (revision ${receipt?.revision})`);
  });
  const nodes: TestedNode[] = [];
  if (isWritten) report.info("Reading the test key from all nodes...");
  for (const conf of confs) {
    const { name } = conf.node;
    const found = isWritten ? await readFrom(conf, value, report) : undefined;
    const shown = found === undefined ? "no answer" : JSON.stringify(found);
    if (isWritten) report.line(`  ${name}: ${shown}`);
    nodes.push({ name, healthy: healthy.has(conf), value: found ?? null });
  }
  const passed = nodes.every((node) => node.healthy && node.value === value);
  if (passed) report.success(`All ${nodes.length} nodes have the test key`);
  else report.error("The test has failed");
  return { passed, nodes };
}

async function isHealthy(conf: NodeConf, report: ClusterReport): Promise<boolean> {
  const { endpoint } = conf;
  const client = conf.client();
  return await attempt(report, async () => {
    const { ready, reasons } = await client.health(endpoint);
    if (!ready) throw new Error(`${conf.node.name} is not ready: ${reasons.join("; ")}`);
    const { leader, node, term } = await client.status(endpoint);
    const role = `${node.role} of term ${term}, leader is node ${leader ?? "unknown"}`;
    report.success(`${conf.node.name} is ready: ${role}`);
  });
}

/** The node's own value, which may take a moment to arrive. Undefined: the node did not answer. */
async function readFrom(
  conf: NodeConf,
  value: string,
  report: ClusterReport,
): Promise<string | null | undefined> {
  const client = conf.client(2_000);
  const deadlineMs = performance.now() + REPLICATION_LIMIT_MS;
  let found: string | null = null;
  const look = async (): Promise<void> => {
    found = (await client.readLocal(TEST_KEY))?.value ?? null;
  };
  while (await attempt(report, look)) {
    if (found === value || performance.now() > deadlineMs) return found;
    await sleep(POLL_MS);
  }
  return undefined;
}

async function attempt(report: ClusterReport, action: () => Promise<void>): Promise<boolean> {
  try {
    await action();
    return true;
  } catch (thrown) {
    report.error(thrown instanceof Error ? thrown.message : String(thrown));
    return false;
  }
}
