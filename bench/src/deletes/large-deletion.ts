/** Deletes many keys in one revision, and measures what other clients notice of it. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ask, clusterView, type NodeProcess, type ProcessCluster } from "@caucus/cli/testing";
import { peakMegabytes } from "../systems/process-usage.ts";

/** `leases` have `keys` each, and are revoked at once. Without leases, the keys are a range. */
export type Deletion = readonly [
  leases: number,
  keys: number,
  keyBytes: number,
  valueBytes: number,
];

export interface DeletionCosts {
  readonly termsLost: number;
  /** Of leases of two seconds, of which one is renewed through each node. */
  readonly leasesLost: number;
  /** The longest time without an acknowledged write, and without a renewal of one of the leases. */
  readonly writesPauseMs: number;
  readonly renewalsPauseMs: number;
  readonly slowestProbeMs: number;
  /** Of lists of the deleted range with `limit=1`. They wait for the end of a deletion in slices. */
  readonly slowestListMs: number;
  /** The highest of all nodes, before the deletion and after it. */
  readonly peakMegabytes: readonly [before: number, after: number];
}

const PUTS_PER_REQUEST = 500;
const ASK_EVERY_MS = 50;
const WAIT = { limitMs: 300_000 };

export async function measureDeletion(
  cluster: ProcessCluster,
  deletion: Deletion,
): Promise<DeletionCosts> {
  const { nodes } = cluster;
  const leader = await cluster.leader();
  const leases = Array.from({ length: deletion[0] }, (_, place) => `${place + 1}`);
  for (const id of leases) await post(leader, "/api/leases", { id, ttl_ms: 3_600_000 });
  for (const lease of leases.length > 0 ? leases : ["0"]) await fill(leader, lease, deletion);
  const peak = (): number => Math.max(...nodes.map(({ pid }) => peakMegabytes(pid)));
  const before = peak();
  const { term } = await clusterView(leader);
  const kept = (place: number): string => `${1_000 + place}`;
  await Promise.all(
    nodes.map((_, at) => post(leader, "/api/leases", { id: kept(at), ttl_ms: 2_000 })),
  );

  const others = new Bystanders();
  const renewals = nodes.map((node, at) =>
    others.ask(node, `/api/leases/${kept(at)}/keep-alive`, {}),
  );
  const probes = nodes.map((node) => others.ask(node, "/livez"));
  const writes = others.ask(leader, "/api/write", { key: "other", value: "v" });
  const lists = others.ask(leader, "/api/kv?prefix=doomed/&limit=1&consistency=local");
  try {
    const range = { success: [{ op: "delete", prefix: "doomed/" }] };
    await (leases.length > 0
      ? Promise.all(leases.map((lease) => revoke(leader, lease)))
      : post(leader, "/api/txn?timeout_ms=60000", range));
    for (const node of nodes)
      await post(node, "/api/write?timeout_ms=60000", { key: "end", value: "" });
    const left = await ask(leader, "/api/kv?prefix=doomed/&limit=1", WAIT);
    assert.doesNotMatch(JSON.stringify(left.body), /doomed/);
  } finally {
    await others.stop();
  }
  return {
    termsLost: (await clusterView(await cluster.leader())).term - term,
    leasesLost: renewals.filter(({ isGone }) => isGone).length,
    writesPauseMs: writes.pauseMs,
    renewalsPauseMs: Math.max(...renewals.map(({ pauseMs }) => pauseMs)),
    slowestProbeMs: Math.max(...probes.map(({ pauseMs }) => pauseMs)),
    slowestListMs: lists.pauseMs,
    peakMegabytes: [before, peak()],
  };
}

interface Noticed {
  /** The longest time from a request to the next success. */
  pauseMs: number;
  isGone: boolean;
}

/** Clients that each repeat one request. */
class Bystanders {
  readonly #running: Promise<void>[] = [];
  #isStopping = false;

  ask(node: NodeProcess, path: string, json?: unknown): Readonly<Noticed> {
    const noticed = { pauseMs: 0, isGone: false };
    this.#running.push(this.#repeat(node, path, json, noticed));
    return noticed;
  }

  /** Resolves once each has had an answer to a request that began after this call. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#running);
  }

  async #repeat(node: NodeProcess, path: string, json: unknown, noticed: Noticed): Promise<void> {
    let sinceMs: number | undefined;
    for (let isLast = false; !isLast; ) {
      sinceMs ??= performance.now();
      isLast = this.#isStopping;
      const { body, status } = await ask(node, path, { json, ...WAIT });
      assert.notEqual(status, 400, JSON.stringify(body));
      noticed.pauseMs = Math.max(noticed.pauseMs, performance.now() - sinceMs);
      noticed.isGone ||= status === 404;
      if (status < 300) sinceMs = undefined;
      await sleep(ASK_EVERY_MS);
    }
  }
}

async function fill(node: NodeProcess, lease: string, deletion: Deletion): Promise<void> {
  const [, keys, keyBytes, valueBytes] = deletion;
  for (let first = 0; first < keys; first += PUTS_PER_REQUEST) {
    const success = Array.from({ length: Math.min(PUTS_PER_REQUEST, keys - first) }, (_, place) => {
      const key = `doomed/${lease}/${first + place}/`.padEnd(keyBytes, "k");
      return { op: "put", key, value: "v".repeat(valueBytes), lease };
    });
    await post(node, "/api/txn?timeout_ms=60000", { success });
  }
}

/** Asks until the lease is gone, because an election or the time limit may end a request. */
async function revoke({ apiAddress }: NodeProcess, lease: string): Promise<void> {
  for (let attempt = 0; attempt < 20; attempt++) {
    const response = await fetch(`http://${apiAddress}/api/leases/${lease}?timeout_ms=60000`, {
      method: "DELETE",
    });
    await response.arrayBuffer();
    if (response.ok || response.status === 404) return;
  }
  assert.fail(`lease ${lease} was not revoked`);
}

/** Asks again after a timeout. No request here does harm if it is made twice. */
async function post(node: NodeProcess, path: string, json: unknown): Promise<void> {
  const { body, status } = await ask(node, path, { json, ...WAIT });
  if (status === 504) return post(node, path, json);
  assert.ok(status < 300, JSON.stringify(body));
}
