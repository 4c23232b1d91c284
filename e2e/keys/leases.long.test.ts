import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { ask, FAULTY_MACHINES, setFaults, withCluster, write } from "@caucus/cli/testing";
import { grantLease, LeaseClient, leaseExists } from "./lease-client.ts";

const TTL_MS = 6_000;
const TEN_YEARS_MS = 10 * 365 * 86_400_000;

test("N80 H74: a leader that hangs for longer than a lease lives does not end it", async () => {
  await withCluster({}, async (cluster) => {
    const hanging = await cluster.leader();
    const others = cluster.nodes.filter((node) => node !== hanging);
    const client = new LeaseClient(await grantLease(hanging, TTL_MS), TTL_MS, () => others);
    hanging.signal("SIGSTOP");
    await sleep(2 * TTL_MS);
    hanging.signal("SIGCONT");
    // The old leader looks at its leases as soon as it runs again.
    await sleep(1_000);
    assert.ok(await leaseExists(hanging, client.id));
    await client.stop();
  });
});

test("a leader that is cut off from its peers, but not from its client, renews nothing", async () => {
  await withCluster(FAULTY_MACHINES, async (cluster) => {
    const leader = await cluster.leader();
    const path = `/api/leases/${await grantLease(leader, 60_000)}/keep-alive?timeout_ms=200`;
    const isRenewed = async (): Promise<boolean> =>
      (await ask(leader, path, { json: {} })).status === 200;
    await eventually("a renewal", isRenewed);
    await setFaults(leader, { isCutOff: true });
    for (let round = 0; round < 20; round++) assert.equal(await isRenewed(), false);
    await setFaults(leader, {});
    await eventually("a renewal after the cut", isRenewed);
  });
});

test("a lease of 20 s ends within 60 s, although the leader changes every 5 s", async (t) => {
  await withCluster({}, async (cluster) => {
    const node = cluster.node(1);
    const grantedMs = performance.now();
    const lease = await grantLease(node, 20_000);
    const statuses: Promise<number>[] = [];
    const transfers = setInterval(() => {
      statuses.push(
        ask(node, "/api/transfer-leadership", { json: {} }).then(({ status }) => status),
      );
    }, 5_000);
    await eventually(
      "the end of the lease",
      async () => !(await leaseExists(node, lease)),
      60_000,
    ).finally(() => clearInterval(transfers));
    const livedMs = performance.now() - grantedMs;
    t.diagnostic(`it lived ${livedMs.toFixed(0)} ms, through ${statuses.length} transfers`);
    assert.ok(livedMs >= 20_000);
    assert.deepEqual(new Set(await Promise.all(statuses)), new Set([200]));
  });
});

test("clocks that jump by ten years end no lease or session, and compact nothing", async () => {
  await withCluster(FAULTY_MACHINES, async (cluster) => {
    const node = cluster.node(1);
    const first = await write(node, "key", "first");
    const lease = await grantLease(node, 300_000);
    const { session } = (await ask(node, "/api/sessions", { json: {} })).body as {
      session: number;
    };
    for (const clockOffsetMs of [TEN_YEARS_MS, -TEN_YEARS_MS]) {
      // First one clock is wrong, then most, then all.
      for (const wrong of new Set([await cluster.leader(), ...cluster.nodes])) {
        await setFaults(wrong, { clockOffsetMs });
        // Leaders look at leases, clocks and the history within this time.
        for (const endMs = performance.now() + 12_000; performance.now() < endMs; ) {
          await eventually("a write", () => write(node, "key", "later"));
          await sleep(200);
        }
      }
    }
    assert.ok(cluster.nodes.some(({ output }) => /clock.*(ahead|behind)/.test(output)));
    assert.ok(await leaseExists(node, lease));
    assert.equal((await ask(node, `/api/kv/key?revision=${first}`)).body, "first");
    const json = { key: "key", value: "last" };
    assert.equal(
      (await ask(node, `/api/write?session=${session}&sequence=1`, { json })).status,
      200,
    );
  });
});
