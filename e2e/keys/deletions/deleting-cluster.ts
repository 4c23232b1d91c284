/** Three members whose large deletions stay open for as long as a test likes. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import {
  ask,
  CAUCUS_BIN,
  type Endpoint,
  metric,
  type NodeProcess,
  type ProcessClusterOptions,
  RegistryCluster,
} from "@caucus/cli/testing";
import { KNOWN_STATE_LEVEL } from "@caucus/node";

export const OPEN_REVISION = "caucus_kv_open_deletion_revision";
export const FILLED_VALUE = "old";
const DELETED_KEYS = "caucus_kv_open_deletion_keys";

/** The keys of a prefix have this order. */
export function keyOf(prefix: string, place: number): string {
  return `${prefix}${String(place).padStart(6, "0")}`;
}

/** Puts so many keys, a thousand in each revision, and returns the last revision. */
export async function fill(node: Endpoint, prefix: string, keys: number): Promise<number> {
  let revision = 0;
  for (let first = 0; first < keys; first += 1_000) {
    const success = Array.from({ length: Math.min(1_000, keys - first) }, (_, n) => ({
      op: "put",
      key: keyOf(prefix, first + n),
      value: FILLED_VALUE,
    }));
    const { body, status } = await ask(node, "/api/txn?timeout_ms=25000", { json: { success } });
    assert.equal(status, 200, JSON.stringify(body));
    revision = Object(body).revision;
  }
  return revision;
}

export interface DeletingCluster extends AsyncDisposable {
  readonly cluster: RegistryCluster;
  etcdOf(node: NodeProcess): Endpoint;
  /** A path in the cluster's temporary folder. */
  pathOf(name: string): string;
  /** From now on, a large deletion stays open. */
  hold(): void;
  /** Waits for a held deletion, lets it take one slice, and returns its revision once `among` have applied that. */
  step(among?: readonly NodeProcess[]): Promise<number>;
  release(): void;
}

export async function startDeleting(options: ProcessClusterOptions = {}): Promise<DeletingCluster> {
  const etcd = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const cluster = await RegistryCluster.start({
    size: 3,
    program: join(CAUCUS_BIN, "../../src/main.ts"),
    nodeOptions: ["--import", new URL("./held-slices.ts", import.meta.url).href],
    formedBy: (all, at) => ["--join", all.join(), "--etcd-addr", `${etcd[at]}`],
    ...options,
  });
  const { members } = cluster;
  const pathOf = (name: string): string => join(members.secretFile, "..", name);
  for (const node of members.nodes)
    await eventually("the state level has risen", async () =>
      assert.equal(Object((await ask(node, "/api/cluster")).body).state_level, KNOWN_STATE_LEVEL),
    );
  return {
    cluster,
    pathOf,
    etcdOf: ({ label, tls }) => ({ apiAddress: `${etcd[label - 1]}`, tls }),
    hold: () => writeFileSync(pathOf("hold"), ""),
    release: () => rmSync(pathOf("hold")),
    async step(among = members.running) {
      const leader = await members.leader(among);
      const revision = await eventually(
        "a deletion is open",
        async () => (await metric(leader, OPEN_REVISION)) || false,
      );
      const keys = await metric(leader, DELETED_KEYS);
      for (const node of among)
        await eventually("a slice is applied", async () => {
          // A slice that was held beyond its deadline is refused, and has used up its turn.
          if ((await metric(leader, DELETED_KEYS)) === keys) writeFileSync(pathOf("slice"), "");
          return (await metric(node, DELETED_KEYS)) > keys;
        });
      rmSync(pathOf("slice"), { force: true });
      return revision;
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
