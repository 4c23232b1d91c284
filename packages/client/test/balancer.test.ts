/** A client whose only endpoint is a TCP load balancer. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TcpBalancer } from "@caucus/base/testing";
import { createClient } from "../src/client.ts";
import { NotConnectedError } from "../src/index.ts";
import { pause } from "../src/requests/scope.ts";
import { type FakeNode, type FakeReply, startFakeNode } from "./fake-node.ts";
import { scriptedCluster } from "./scripted-cluster.ts";

const WRITTEN = { revision: 7, index: 12, term: 3 };
const PATIENT = { timeoutMs: 20_000 };

const portOf = ({ endpoint }: FakeNode): number => Number(new URL(endpoint).port);
const refusal = (code: string) => ({ status: 503, code, detail: "", outcome: "not_applied" });
const refusing = (code: string): FakeReply => ({ status: 503, body: refusal(code) });

test("a member that has no leader is left through a new connection", async () => {
  await using cutOff = await startFakeNode(() => refusing("no_leader"));
  await using sound = await startFakeNode(() => ({ body: WRITTEN }));
  using balancer = await TcpBalancer.start([cutOff, sound].map(portOf));
  const client = createClient({ endpoints: [`http://${balancer.address}`], ...PATIENT });
  for (const key of ["a", "b"]) await client.write(key, "");
  assert.deepEqual([cutOff.seen.length, sound.seen.length, balancer.accepted], [1, 2, 2]);
});

test("a member that is overloaded is not burdened with new connections", async () => {
  await using busy: FakeNode = await startFakeNode(() =>
    busy.seen.length < 3 ? refusing("overloaded") : { body: WRITTEN },
  );
  using balancer = await TcpBalancer.start([portOf(busy)]);
  await createClient({ endpoints: [`http://${balancer.address}`], ...PATIENT }).write("a", "");
  assert.equal(balancer.accepted, 1);
});

test("once a connection has turned out to be dropped, the idle ones are not trusted either", async () => {
  await using node = await startFakeNode(() => ({ body: WRITTEN }));
  using balancer = await TcpBalancer.start([portOf(node)]);
  const client = createClient({ endpoints: [`http://${balancer.address}`], ...PATIENT });
  await Promise.all(["a", "b", "c"].map((key) => client.write(key, "")));
  balancer.lose("dropped");
  await assert.rejects(client.write("d", "", { timeoutMs: 50 }), { code: "timeout" });
  await client.write("e", "");
});

test("a leader whose own address is silent is waited for only once", async (t) => {
  let refusals = 5;
  const { client, pass, requests } = scriptedCluster(t, {
    answer({ host, pathname }) {
      if (host === "leader")
        return pause(2_500).then(() => Promise.reject(new NotConnectedError("ETIMEDOUT")));
      if (pathname === "/api/cluster") return { leader: { id: 2, api_addr: "leader" } };
      return refusals-- > 0 ? refusal("not_leader") : WRITTEN;
    },
  });
  await Promise.all([client.write("a", ""), pass(5_000)]);
  assert.equal(requests.filter(({ host }) => host === "leader").length, 1);
});
