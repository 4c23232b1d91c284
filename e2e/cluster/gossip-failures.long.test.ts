/**
 * How soon five real processes notice a new key, a death, a return and a goodbye. The failure
 * detector starts as if it had seen five intervals of 5 s. These must lose their weight first,
 * hence the warm-up of half a minute. The limits hold only on an idle machine, which is why this is
 * a long test.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { startCaucus } from "@caucus/cli/testing";
import { getJson, namesOf, startGossipCluster, viewOf, whenAll } from "./gossip-cluster.ts";

const WARM_UP_MS = 30_000;

test("S0-51: a key is everywhere within 1 s, kill -9 is seen within 5 s and forgotten after the grace, a restart lives again", async (t) => {
  await using cluster = await startGossipCluster();
  const [seed = 0, , victim = 0] = cluster.ports;
  const others = cluster.ports.filter((port) => port !== victim);
  const name = `node_${victim}`;
  await whenAll(cluster.ports, "five live nodes", (view) => view.live_nodes.length === 5);
  // There is nothing to poll for: the nodes just need time.
  await sleep(WARM_UP_MS);

  await getJson(seed, "/set_kv?key=greeting&value=hello");
  const keyMs = await whenAll(
    cluster.ports,
    "the key everywhere",
    (view) => view.cluster_state["greeting"] === "hello",
  );
  t.diagnostic(`key everywhere after ${Math.round(keyMs)} ms`);
  assert.ok(keyMs < 1_000, `everywhere after ${keyMs} ms`);

  process.kill(cluster.pidOf(victim), "SIGKILL");
  const deadMs = await whenAll(others, `${name} dead on all others`, (view) =>
    namesOf(view.dead_nodes).includes(name),
  );
  t.diagnostic(`dead after ${Math.round(deadMs)} ms`);
  assert.ok(deadMs < 5_000, `dead after ${deadMs} ms`);

  const forgottenMs = await whenAll(others, `${name} forgotten`, (view) =>
    view.cluster_state.node_states.every(({ chitchat_id }) => chitchat_id.node_id !== name),
  );
  t.diagnostic(`forgotten ${Math.round(forgottenMs)} ms later`);
  assert.ok(forgottenMs > 5_000 && forgottenMs < 15_000, `forgotten after ${forgottenMs} ms`);

  const argv = ["node", "--listen_addr", `127.0.0.1:${victim}`, "--node_id", name];
  await using again = startCaucus([...argv, "--seed", `127.0.0.1:${seed}`]);
  await again.saw(/listening on/);
  const liveMs = await whenAll(others, `${name} live`, (view) =>
    namesOf(view.live_nodes).includes(name),
  );
  t.diagnostic(`live ${Math.round(liveMs)} ms after the restart`);
  assert.ok(liveMs < 10_000, `live after ${liveMs} ms`);

  again.child.kill("SIGTERM");
  const leftMs = await whenAll(
    others,
    `${name} gone`,
    (view) => !namesOf(view.live_nodes).includes(name),
  );
  t.diagnostic(`gone ${Math.round(leftMs)} ms after SIGTERM`);
  assert.ok(leftMs < 1_500, `gone after ${leftMs} ms`);
  assert.equal((await again.ended).code, 0);
  assert.equal((await viewOf(seed)).live_nodes.length, 4);
});
