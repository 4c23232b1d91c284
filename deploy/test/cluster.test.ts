/** What load balancers and monitors expect of a running cluster. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { ask, type NodeProcess, ProcessCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ALERTS } from "../src/grafana/alerts.ts";
import { ROWS } from "../src/grafana/panels.ts";
import { scrape } from "./recording.ts";

const etcdPorts = await freePorts(3);
const cluster = await ProcessCluster.start({
  secret: createSecret(),
  ports: "shared",
  formedBy: (all, at) => ["--join", all.join(), `--etcd-addr=127.0.0.1:${etcdPorts[at]}`],
});
after(() => cluster.stop());

test("S3-73: panels and alerts name only metrics that a running node exports", async () => {
  const exported = new Set((await scrape(cluster.node(1))).match(/(?<=^# TYPE )\w+/gm));
  for (const { expression } of [...ALERTS, ...Object.values(ROWS).flat()]) {
    const names = expression.match(/\b(caucus|process|nodejs)_\w+/g) ?? [];
    assert.ok(names.length > 0 || expression.includes("up{"), expression);
    for (const name of names) assert.ok(exported.has(name.replace(/_bucket$/, "")), name);
  }
});

/** Asks without a credential. */
async function leads({ apiAddress }: NodeProcess): Promise<boolean> {
  const { body, status } = await ask({ apiAddress, tls: { rejectUnauthorized: false } }, "/leader");
  assert.deepEqual(body, { is_leader: status === 200 });
  return status === 200;
}

test("H170, S3-72: /leader answers 200 only on a leader that a quorum confirms", async () => {
  const leader = await eventually("the leader alone says so", async () => {
    const known = await cluster.leader();
    for (const node of cluster.nodes) assert.equal(await leads(node), node === known);
    return known;
  });
  await Promise.all(cluster.nodes.filter((node) => node !== leader).map((node) => node.kill()));
  // At once, while it still takes itself for the leader.
  assert.equal(await leads(leader), false);
});
