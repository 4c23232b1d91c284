import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { shortId } from "../src/calls/member-view.ts";
import { ask, must } from "./client.ts";
import { type Member, startMembers } from "./member.ts";

const labels = (service: string, method: string, type = "unary") =>
  `grpc_type="${type}",grpc_service="etcdserverpb.${service}",grpc_method="${method}"`;

test("E13: calls, streams and the traffic of members are counted under etcd's names", async (t) => {
  const members = await startMembers(3);
  const running = new Set(members);
  t.after(() => Promise.all([...running].map((each) => each[Symbol.asyncDispose]())));
  const leader = members.find(({ node }) => node.service.status().role === "leader") as Member;
  const other = members.find((each) => each !== leader) as Member;
  const [client, gateway] = [leader.connect(), leader.connect("gateway")];
  for (const each of [client, gateway])
    await must(each, "Put", { key: "a", value: "x".repeat(5_000) });
  await ask(client, "Put");
  const put = labels("KV", "Put");
  const handled = (of: string, code: string) =>
    leader.metric(`grpc_server_handled_total{${of},grpc_code="${code}"}`);
  assert.deepEqual(
    await Promise.all([
      leader.metric(`grpc_server_started_total{${put}}`),
      leader.metric(`grpc_server_handling_seconds_bucket{${put},le="+Inf"}`),
      ...["OK", "InvalidArgument", "Unavailable"].map((code) => handled(put, code)),
    ]),
    [3, 3, 2, 1, 0],
  );
  const received = await leader.metric("etcd_network_client_grpc_received_bytes_total");
  assert.ok(received > 5_000 && received < 10_000, `${received}`);

  const watch = client.open("Watch");
  watch.send({ create_request: { key: "a" } });
  await watch.next();
  const ofWatch = labels("Watch", "Watch", "bidi_stream");
  assert.equal(await handled(ofWatch, "Canceled"), 0);
  watch.cancel();
  await eventually("the watch has ended", async () => (await handled(ofWatch, "Canceled")) === 1);

  const idOf = ({ node }: Member) => shortId(node.service.status().key).toString(16);
  const [to, from] = [`{To="${idOf(other)}"}`, `{From="${idOf(leader)}"}`];
  await eventually("both have counted the values", async () => {
    assert.ok((await leader.metric(`etcd_network_peer_sent_bytes_total${to}`)) > 10_000);
    assert.ok((await other.metric(`etcd_network_peer_received_bytes_total${from}`)) > 10_000);
  });
  const failures = () => leader.metric(`etcd_network_peer_sent_failures_total${to}`);
  const before = await failures();
  running.delete(other);
  await other[Symbol.asyncDispose]();
  await eventually("messages to it fail", async () => (await failures()) > before + 2);
});
