import assert from "node:assert/strict";
import { request } from "node:http";
import { connect } from "node:http2";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts, sampled } from "@caucus/base/testing";
import { CAUCUS_BIN, RegistryCluster } from "@caucus/cli/testing";
import { ConsulApi } from "../consul/consul-api.ts";

const VALUE_BYTES = 1_400_000;
const LISTS = 8;
/** A `RangeRequest` from `k` to `l`, with the head of gRPC. */
const RANGE = Buffer.from("00000000060a016b12016c", "hex");

test("H43: a list that waits for its next page keeps none that it has sent, in any API", async (t) => {
  const etcd = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using cluster = await RegistryCluster.start({
    program: join(CAUCUS_BIN, "../../src/main.ts"),
    nodeOptions: ["--import", new URL("./held-pages.ts", import.meta.url).href],
    formedBy: () => ["--bootstrap", "--gossip-look-ms=0", "--memory-mb=512", `--etcd-addr=${etcd}`],
  });
  const member = cluster.members.node(1);
  const agent = await cluster.addAgent("edge");
  for (let at = 10; at < 19; at++)
    await eventually("a put", () =>
      new ConsulApi(agent).ok(`PUT kv/k${at}`, "x".repeat(VALUE_BYTES)),
    );

  const session = connect(`http://${etcd}`).on("error", () => {});
  t.after(() => session.destroy());
  const grpc = (name: string) => () =>
    session
      .request({
        ":method": "POST",
        ":path": `/etcdserverpb.KV/${name}`,
        "content-type": "application/grpc",
      })
      .on("error", () => {})
      .end(RANGE)
      .resume();
  const http =
    (place: string, accept = "application/json", body = "") =>
    () =>
      request(`http://${place}`, { method: body ? "POST" : "GET", headers: { accept } })
        .on("response", (response) => response.on("error", () => {}).resume())
        .on("error", () => {})
        .end(body);
  const ways = {
    Range: grpc("Range"),
    RangeStream: grpc("RangeStream"),
    gateway: http(`${etcd}/v3/kv/range`, undefined, '{"key":"aw==","range_end":"bA=="}'),
    lines: http(`${member.apiAddress}/api/kv?prefix=k`, "application/x-ndjson"),
    Consul: http(`${member.apiAddress}/v1/kv/k?recurse`),
    agent: http(`${agent.apiAddress}/v1/kv/k?recurse`),
  };

  let waiting = 0;
  const heldBytes = async (): Promise<number> => {
    const from = member.output.length;
    process.kill(member.pid, "SIGUSR2");
    const [, lists, bytes] = await eventually(
      "its report",
      () => /(\d+) lists wait beside (\d+) bytes/.exec(member.output.slice(from)) ?? false,
    );
    assert.equal(Number(lists), waiting);
    return Number(bytes);
  };
  const add = (count: number, open: () => unknown): Promise<number> => {
    for (let list = 0; list < count; list++) open();
    waiting += count;
    return eventually("the lists wait", heldBytes);
  };
  for (const [name, open] of sampled(Object.entries(ways), 2)) {
    // The first one fills the caches.
    const before = await add(1, open);
    await add(LISTS, open);
    await eventually(`the lists of ${name} hold no page`, async () => {
      const bytes = (await heldBytes()) - before;
      // The member's other buffers vary by a few megabytes.
      assert.ok(bytes < (LISTS * VALUE_BYTES) / 2, `${LISTS} hold ${bytes} bytes`);
    });
  }
});
