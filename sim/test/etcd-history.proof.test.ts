/** What clients of the etcd API see of real processes that are killed, hang and are cut off. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { FAULTY_MACHINES, setFaults, withCluster } from "@caucus/cli/testing";
import type { Client } from "@grpc/grpc-js";
import { ClientHistory, type OperationInput } from "../src/raft/client-history.ts";
import { checkLinearizable } from "../src/raft/linearizability.ts";
import { attempt, connect, Watcher } from "./etcd-clients.ts";
import { COMPACTION, CUT_LINKS, FAULTS, type Fault } from "./real-faults.ts";
import { withStaleRead } from "./real-load.ts";
import { withWatchedOutcomes } from "./watched-outcomes.ts";

const CONTENDERS = 6;
const KINDS = ["put", "get", "compare-and-set", "get", "put", "compare-and-set", "delete"] as const;

/** Clients that share three keys. Each fault gets new ones, which keeps the search for an order short. */
function contend(clients: readonly Client[], history: ClientHistory) {
  const state = { round: 0, writes: 0, isStopping: false };
  const loop = async (number: number) => {
    const versions = new Map<string, number>();
    for (let count = 0; !state.isStopping; count++) {
      const key = `${state.round}/${Math.floor(Math.random() * 3)}`;
      const kind = KINDS[(number + count) % KINDS.length];
      const input = { kind, value: `${number}:${count}`, expectedVersion: versions.get(key) ?? 0 };
      // Half of the clients stay with one member, so that they meet what it does when it is cut off.
      const client = clients[(number < 3 ? number : number + count) % clients.length] as Client;
      const output = await attempt(history, { client, number }, key, input as OperationInput);
      if (output?.kind === "get") versions.set(key, output.record.version);
      else if (output !== undefined) state.writes++;
    }
  };
  const ended = Promise.all(Array.from({ length: CONTENDERS }, (_, number) => loop(number)));
  return {
    state,
    async progress(count: number) {
      const wanted = state.writes + count;
      await Promise.race([
        ended,
        eventually(`${count} more writes`, () => state.writes >= wanted, 180_000),
      ]);
    },
    stop() {
      state.isStopping = true;
      return ended;
    },
  };
}

function checkHistory(history: ClientHistory, events: readonly string[]) {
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

test("histories through the etcd API are linearizable, and watches complete and in order", async (t) => {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const flags = (place: number) => ["--etcd-addr", `${addresses[place]}`];
  await withCluster({ ...FAULTY_MACHINES, flags: COMPACTION }, async (cluster) => {
    for (const [place, node] of cluster.nodes.entries()) {
      node.flags = [...node.flags, ...flags(place)];
      await node.kill("SIGTERM");
      await node.start();
    }
    const clients = addresses.map(connect);
    const history = new ClientHistory();
    const watchers = clients.map(
      (_, at) => new Watcher([...clients.slice(at), ...clients.slice(0, at)]),
    );
    cluster.keepOnFailure("history", () => history.operations());
    cluster.keepOnFailure("events", () => watchers.map(({ events }) => events));
    const load = contend(clients, history);
    const sendsClientsAway: Fault = async () => {
      const leader = await cluster.leader();
      await setFaults(leader, { isCutOff: true });
      const health = `http://${addresses[leader.label - 1]}/health`;
      await eventually("it knows", async () =>
        (await (await fetch(health)).text()).includes("NO LEADER"),
      );
      await load.progress(300);
      await setFaults(leader, {});
    };
    const faults = [sendsClientsAway, ...Object.values({ ...CUT_LINKS, ...FAULTS })];
    try {
      for (const fault of [...faults, ...faults]) {
        load.state.round++;
        await load.progress(100);
        await fault(cluster, load);
        await cluster.ready();
      }
      await load.stop();
      const client = clients[0] as Client;
      const last = await eventually(
        "a last read",
        async () =>
          (await attempt(history, { client, number: 0 }, "1/0", { kind: "get" })) ?? false,
      );
      for (const watcher of watchers) {
        await Promise.race([
          watcher.ended,
          eventually("all events", () => watcher.revision >= last.revision),
        ]);
        assert.deepEqual(watcher.events, watchers[0]?.events);
        assert.ok(watcher.counts.progress > 100 && watcher.counts.streams > 4);
        t.diagnostic(`${watcher.events.length} events, ${JSON.stringify(watcher.counts)}`);
      }
      t.diagnostic(checkHistory(history, watchers[0]?.events ?? []));
    } finally {
      await Promise.allSettled([load.stop(), ...watchers.map((watcher) => watcher.stop())]);
      for (const client of clients) client.close();
    }
  });
});
