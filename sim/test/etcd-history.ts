/** Records and checks what clients of the etcd API see of three real processes under faults. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { CAUCUS_BIN, FAULTY_MACHINES, type ProcessCluster, withCluster } from "@caucus/cli/testing";
import type { Client } from "@grpc/grpc-js";
import type { Mutant } from "../src/kernel/mutant.ts";
import { ClientHistory } from "../src/raft/client-history.ts";
import { checkLinearizable } from "../src/raft/linearizability.ts";
import { nodeOptionsOf, UNBUNDLED_COMMAND } from "../src/run/patched-sources.ts";
import { attempt, connect, Watcher } from "./etcd-clients.ts";
import { EtcdLoad } from "./etcd-load.ts";
import { COMPACTION, type Fault } from "./real-faults.ts";
import { withStaleRead } from "./real-load.ts";
import { withWatchedOutcomes } from "./watched-outcomes.ts";

export interface Scene {
  readonly cluster: ProcessCluster;
  /** Where each member serves the etcd API. */
  readonly addresses: readonly string[];
  /** One round: 100 writes on new keys, then the fault, until all members are ready again. */
  strike(fault: Fault): Promise<void>;
}

type Play = (scene: Scene) => Promise<void>;

/** How the load and the checker report an answer that has missed an earlier one. */
const STALE_ANSWER =
  /has revision \d+, after \d+ was seen|s after its (grant|revocation)|"kind":"not-linearizable"/;

/** Runs `play` under load, on a cluster that `program` has formed. Returns what each watcher met. */
export async function checkEtcdHistory(
  t: TestContext,
  play: Play,
  program: string = CAUCUS_BIN,
): Promise<readonly Watcher["counts"][]> {
  let met: readonly Watcher["counts"][] = [];
  await withCluster({ ...FAULTY_MACHINES, flags: COMPACTION, program }, async (cluster) => {
    met = await recordAndCheck(t, cluster, play);
  });
  return met;
}

/** Like {@link checkEtcdHistory}, for a broken build: it must give a stale answer, and fail in no other way. */
export async function refuteEtcdHistory(t: TestContext, play: Play, mutant: Mutant): Promise<void> {
  const nodeOptions = [...(FAULTY_MACHINES.nodeOptions ?? []), ...nodeOptionsOf(mutant)];
  const broken = { ...FAULTY_MACHINES, nodeOptions, program: UNBUNDLED_COMMAND };
  await withCluster({ ...broken, flags: COMPACTION }, (cluster) =>
    assert.rejects(recordAndCheck(t, cluster, play), ({ message }: Error) => {
      t.diagnostic(message.slice(0, 200));
      return STALE_ANSWER.test(message);
    }),
  );
}

async function recordAndCheck(
  t: TestContext,
  cluster: ProcessCluster,
  play: Play,
): Promise<readonly Watcher["counts"][]> {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  for (const [place, node] of cluster.nodes.entries()) {
    node.flags = [...node.flags, "--etcd-addr", `${addresses[place]}`];
  }
  await Promise.all(cluster.nodes.map((node) => node.kill("SIGTERM")));
  await Promise.all(cluster.nodes.map((node) => node.start()));
  const clients = addresses.map(connect);
  const history = new ClientHistory();
  const watchers = clients.map(
    (_, at) => new Watcher([...clients.slice(at), ...clients.slice(0, at)]),
  );
  cluster.keepOnFailure("history", () => history.operations());
  cluster.keepOnFailure("events", () => watchers.map(({ events }) => events));
  const load = new EtcdLoad(clients, history, watchers);
  const strike = async (fault: Fault): Promise<void> => {
    load.round++;
    await load.progress(100);
    await fault(cluster, load);
    await cluster.ready();
  };
  try {
    await play({ cluster, addresses, strike });
    await load.stop();
    const client = clients[0] as Client;
    const last = await eventually(
      "a last read",
      async () => (await attempt(history, { client, number: 0 }, "1/0", { kind: "get" })) ?? false,
    );
    for (const watcher of watchers) {
      await Promise.race([
        watcher.ended,
        eventually("all events", () => watcher.revision >= last.revision),
      ]);
      assert.deepEqual(watcher.events, watchers[0]?.events);
      t.diagnostic(`${watcher.events.length} events, ${JSON.stringify(watcher.counts)}`);
    }
    t.diagnostic(checkHistory(history, watchers[0]?.events ?? []));
    t.diagnostic(JSON.stringify(load.counts));
    for (const [name, count] of Object.entries(load.counts))
      assert.ok(count > 2 * load.round, `only ${count} answers count as ${name}`);
  } finally {
    await Promise.allSettled([load.stop(), ...watchers.map((watcher) => watcher.stop())]);
    for (const client of clients) client.close();
  }
  return watchers.map(({ counts }) => counts);
}

function checkHistory(history: ClientHistory, events: readonly string[]): string {
  const recorded = history.operations();
  const all = withWatchedOutcomes(recorded, events);
  for (const key of new Set(all.map((operation) => operation.key))) {
    const result = checkLinearizable(all.filter((operation) => operation.key === key));
    assert.equal(result.kind, "linearizable", JSON.stringify(result));
  }
  const stale = withStaleRead(all.filter(({ key }) => key === "1/0"));
  assert.equal(checkLinearizable(stale).kind, "not-linearizable");
  const unanswered = recorded.filter(({ output }) => output === undefined);
  return `${recorded.length} operations, ${unanswered.length} without an answer`;
}
