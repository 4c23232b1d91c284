/** Three members whose disks and links can lag, and a client of all three APIs at their leader. */
import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import type { TestContext } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import {
  ask,
  clusterView,
  type Endpoint,
  FAULTY_MACHINES,
  metric,
  type NodeProcess,
  RegistryCluster,
  setLags,
} from "@caucus/cli/testing";
import { KNOWN_STATE_LEVEL } from "@caucus/node";
import { createSecret } from "@caucus/security";
import { Connection } from "../mixed/apis.ts";

/**
 * Also the time after which a disk counts as hung. It is generous because a leader that a starved machine deposes
 * can't be replaced while disks hang.
 */
export const ELECTION_TIMEOUT_MS = 2_000;

export interface Scene {
  readonly cluster: RegistryCluster;
  readonly leader: NodeProcess;
  readonly followers: readonly [NodeProcess, NodeProcess];
  /** Where the leader serves etcd's API. */
  readonly etcd: Endpoint;
  /** A client's credential; empty without a secret. */
  readonly token: string;
  /** A new client, by default with `token`. Its calls end with the scene. */
  connect(node: Endpoint, token?: string): Connection;
}

export async function withScene(
  t: TestContext,
  { hasSecret }: { readonly hasSecret: boolean },
  body: (scene: Scene) => Promise<void>,
): Promise<void> {
  const etcd = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  await using cluster = await RegistryCluster.start({
    size: 3,
    ...FAULTY_MACHINES,
    ...(hasSecret && { secret: createSecret() }),
    flags: [
      `--election-timeout-ms=${ELECTION_TIMEOUT_MS}`,
      "--heartbeat-ms=500",
      "--gossip-look-ms=0",
    ],
    formedBy: (all, at) => ["--bootstrap-expect=3", `--seed=${all}`, `--etcd-addr=${etcd[at]}`],
  });
  const { members } = cluster;
  setMaxListeners(0, t.signal);
  try {
    const leader = await members.leader();
    await eventually("the state level has risen", async () => {
      assert.equal((await clusterView(leader)).state_level, KNOWN_STATE_LEVEL);
    });
    const token = hasSecret ? await cluster.token("app", "read,write,delete=*", "lock=*") : "";
    await body({
      cluster,
      leader,
      followers: members.nodes.filter((node) => node !== leader) as [NodeProcess, NodeProcess],
      etcd: { apiAddress: `${etcd[leader.label - 1]}`, tls: leader.tls },
      token,
      connect: (node, credential = token) => new Connection(node, credential, t.signal),
    });
  } catch (error) {
    members.reportFailure();
    throw error;
  }
}

/** Hangs the disks of `nodes`, and sends a write to the leader. Resolves when each of them is busy with it. */
export async function hangAmidWrite(
  leader: NodeProcess,
  nodes: readonly NodeProcess[],
): Promise<void> {
  for (const node of nodes) await setLags(node, { isDiskHung: true });
  const index = await metric(leader, "caucus_raft_last_log_index");
  // Whether it is ever answered depends on the other disks.
  ask(leader, "/api/write", { json: { key: "pending", value: "" } }).catch(() => {});
  for (const node of nodes) {
    await eventually(`node ${node.label} has got the write`, async () => {
      assert.ok((await metric(node, "caucus_raft_last_log_index")) > index);
    });
  }
  if (nodes.includes(leader)) return;
  // The leader announces an entry, if at all, once its own disk has it.
  await eventually(
    "the leader has stored it",
    async () => (await metric(leader, "caucus_raft_disk_wait_seconds")) === 0,
  );
}

export function stallSecondsOf(leader: NodeProcess): Promise<number> {
  return metric(leader, "caucus_raft_read_stall_seconds");
}
