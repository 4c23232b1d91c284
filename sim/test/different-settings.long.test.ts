/** Three real nodes that agree on nothing but their secret must still have the same state. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  FAULTY_MACHINES,
  type NodeProcess,
  setFaults,
  withCluster,
} from "@caucus/cli/testing";
import { type Client, createClient, nodeTransport } from "@caucus/client";
import { createSecret } from "@caucus/security";
import { JwtIssuer } from "@caucus/security/testing";
import { Dice } from "../src/kernel/dice.ts";
import { nextBuild, replace, statesOf } from "./two-builds.ts";

/** Through each node under each leader. */
const OPERATIONS = 10_000;
const WORKERS = 25;
const CLOCK_STEP_MS = 600_000;

function clientOf({ apiAddress, tls }: NodeProcess, token?: string): Client {
  const transport = nodeTransport(token === undefined ? tls : { ca: tls?.ca });
  return createClient({
    endpoints: [`https://${apiAddress}`],
    transport,
    token,
    timeoutMs: 10_000,
  });
}

/** Gives a node keys for JWTs that no other node has, and a mode of its own. */
async function configure(node: NodeProcess): Promise<string> {
  const issuer = new JwtIssuer();
  const file = `${node.dataDirectory}.jwks`;
  await writeFile(file, JwtIssuer.keySet(issuer));
  node.flags = [
    ...node.flags,
    ...["--jwt-keys-file", file, "--jwt-issuer", issuer.issuer, "--jwt-audience", issuer.audience],
    ...["--security-mode", node.label === 2 ? "mixed" : "required"],
  ];
  return issuer.sign({
    sub: `user ${node.label}`,
    roles: ["app"],
    exp: Date.now() / 1_000 + 7_200,
  });
}

/** Writes while the role and the quota change. Its token lasts for half a step between two clocks. */
async function work(
  node: NodeProcess,
  jwt: string,
  dice: Dice,
  outcomes: Map<string, number>,
): Promise<void> {
  const { auth } = clientOf(node);
  const { id, token } = await auth.createToken({
    name: "app",
    roles: ["app"],
    ttlMs: CLOCK_STEP_MS / 2,
  });
  const clients = [clientOf(node, jwt), clientOf(node, token)];
  const operate = (): Promise<unknown> => {
    const key = `${dice.pick(["a", "b"])}/${dice.between(1, 200)}`;
    if (dice.chance(0.01)) return auth.setQuota("a/", { keysMax: dice.between(50, 200) });
    if (dice.chance(0.01)) {
      return auth.setRole("app", {
        grants: [{ allow: ["write", "delete"], prefix: dice.pick(["", "a/"]) }],
      });
    }
    const client = dice.pick(clients);
    return dice.chance(0.3) ? client.delete(key) : client.write(key, "value");
  };
  const worker = async (): Promise<void> => {
    for (let count = 0; count < OPERATIONS / WORKERS; count++) {
      const outcome = await operate().then(
        () => "done",
        (thrown) => CaucusError.from(thrown).code,
      );
      outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, worker));
  await auth.revokeToken(id);
}

test("K80: other keys, modes, clocks and builds make no difference to the state, history included", async (t) => {
  await withCluster({ ...FAULTY_MACHINES, secret: createSecret() }, async (cluster) => {
    const jwts = new Map<NodeProcess, string>();
    for (const node of cluster.nodes) {
      jwts.set(node, await configure(node));
      await replace(cluster, node, node.label === 3 ? nextBuild("state") : undefined);
    }
    for (const node of cluster.nodes)
      await setFaults(node, { clockOffsetMs: (node.label - 2) * CLOCK_STEP_MS });
    await clientOf(cluster.node(1)).auth.setRole("app", {});
    const outcomes = new Map<string, number>();
    for (const leader of cluster.nodes) {
      await eventually(`node ${leader.label} leads`, async () => {
        await ask(leader, "/api/transfer-leadership", { json: { node_id: leader.label } });
        return (await cluster.leader()) === leader;
      });
      const dice = new Dice(leader.label, "work");
      await Promise.all([...jwts].map(([node, jwt]) => work(node, jwt, dice, outcomes)));
    }
    t.diagnostic([...outcomes].map(([outcome, count]) => `${count} ${outcome}`).join(", "));
    for (const outcome of ["done", "permission_denied", "quota_exceeded"])
      assert.ok(outcomes.has(outcome), outcome);
    assert.equal((await statesOf(cluster)).size, 1, "equal states");
  });
});
