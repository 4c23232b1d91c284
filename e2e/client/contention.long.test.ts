/** Holders and candidates that are killed, stopped and cut off, as real processes on a real cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  type CaucusProcess,
  endpointsOf,
  FAULTY_MACHINES,
  type NodeProcess,
  setFaults,
  startCaucus,
  waitersAre,
  withCluster,
} from "@caucus/cli/testing";
import { createClient, type Holder } from "@caucus/client";

const TTL_MS = 3_000;
const LOST = { code: "lock_lost", outcome: "not_applied" };

function startAt(node: NodeProcess, line: string): CaucusProcess {
  return startCaucus(line.split(" "), { CAUCUS_ENDPOINT: node.apiAddress });
}

test("a holder that is stopped loses its lock, and no node takes its late write", () =>
  withCluster({}, async (cluster) => {
    await using holder = startAt(cluster.node(1), `lock l --ttl-ms ${TTL_MS}`);
    const lock = { name: "l", token: Number((await holder.saw(/token (\d+)/))[1]) };
    const writes = (): Promise<unknown>[] =>
      cluster.nodes.map((node) =>
        createClient({ endpoints: endpointsOf(node) }).write("a", "", { lock }),
      );
    const refused = (): Promise<unknown> =>
      Promise.all(writes().map((write) => assert.rejects(write, LOST)));
    await Promise.all(writes());
    holder.child.kill("SIGSTOP");
    await createClient({ endpoints: endpointsOf(cluster.node(2)) }).lock("l", refused);
    await refused();
    holder.child.kill("SIGCONT");
    assert.equal((await holder.ended).code, 12);
  }));

test("of 100 contenders, those that are not killed are served in order, without a gap", (t) =>
  withCluster({}, async (cluster) => {
    const client = createClient({ endpoints: endpointsOf(...cluster.nodes) });
    const doomed: CaucusProcess[] = [];
    const killAll = (): unknown => doomed.map(({ child }) => child.kill("SIGKILL"));
    t.after(killAll);
    const served: number[] = [];
    const living: Promise<unknown>[] = [];
    let [lastMs, gapMs] = [0, 0];
    await client.lock("l", async () => {
      for (let pair = 0; pair < 50; pair++) {
        const node = cluster.node(1 + (pair % 3));
        doomed.push(startAt(node, "lock l --ttl-ms 30000"));
        await waitersAre(client, "l", 2 * pair + 1);
        const work = (): void => {
          served.push(pair);
          [lastMs, gapMs] = [performance.now(), Math.max(gapMs, performance.now() - lastMs)];
        };
        living.push(createClient({ endpoints: endpointsOf(node) }).lock("l", work));
        await waitersAre(client, "l", 2 * pair + 2);
      }
      killAll();
      await Promise.all(doomed.map(({ ended }) => ended));
      lastMs = performance.now();
    });
    await Promise.all(living);
    t.diagnostic(`longest gap: ${gapMs.toFixed(0)} ms`);
    assert.deepEqual(served, [...living.keys()]);
    assert.ok(gapMs < 15_000);
  }));

test("of candidates on three nodes, only one can write, and observers see tokens rise", (t) =>
  withCluster(FAULTY_MACHINES, async (cluster) => {
    const client = createClient({ endpoints: endpointsOf(...cluster.nodes), timeoutMs: 15_000 });
    const candidates: CaucusProcess[] = [];
    t.after(() => candidates.map(({ child }) => child.kill("SIGKILL")));
    const nodeOf = (place: number): NodeProcess => cluster.node(1 + (place % 3));
    const observed = client.observe("e")[Symbol.asyncIterator]();
    assert.equal((await observed.next()).value, undefined);
    for (let place = 0; place < 7; place++) {
      // Each knows only its own node. So it is cut off with that node, and may lose its place.
      candidates.push(startAt(nodeOf(place), `elect e ${place} --ttl-ms ${TTL_MS}`));
    }
    await waitersAre(client, "e", 6);
    await using session = await client.session();
    const tokens: number[] = [];
    let cut: NodeProcess | undefined;
    while (tokens.length < candidates.length) {
      const leader: Holder | undefined = (await observed.next()).value;
      if (cut !== undefined) await setFaults(cut, {});
      cut = undefined;
      if (leader === undefined) continue;
      const write = (token: number): Promise<unknown> =>
        session.write("a", "", { lock: { name: "e", token } });
      for (const old of tokens) await assert.rejects(write(old), LOST);
      assert.ok(leader.token > (tokens.at(-1) ?? 0));
      const place = Number(leader.value);
      const candidate = candidates[place] as CaucusProcess;
      // A claim can reach the head of the queue and expire there while its candidate is cut off.
      const isTold = (): boolean => candidate.output().out.includes(`token ${leader.token}\n`);
      await eventually(
        "the election",
        async () => isTold() || (await client.showLock("e")).holder?.token !== leader.token,
      );
      if (!isTold()) continue;
      await write(leader.token);
      await cluster.ready();
      const fault = (["cut", "SIGKILL", "SIGSTOP"] as const)[tokens.push(leader.token) % 3];
      if (fault !== "cut") candidate.child.kill(fault);
      else {
        cut = nodeOf(place);
        await setFaults(cut, { isCutOff: true });
      }
    }
    const killedMs = performance.now();
    assert.equal((await observed.next()).value, undefined);
    t.diagnostic(`tokens ${tokens}; nobody after ${(performance.now() - killedMs).toFixed(0)} ms`);
  }));
