/** On RocksDB, so that reader threads run the formats of all APIs. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";

const LISTS = 1_000;
/** More than the main thread reads by itself. */
const KEYS = 45;

async function ask(url: string, body?: object, accept = "application/json"): Promise<string> {
  const sending = request(`http://${url}`, {
    method: body ? "POST" : "GET",
    headers: { accept },
    agent: false,
  });
  const [answer] = await once(sending.end(JSON.stringify(body)), "response");
  const said = await text(answer);
  assert.equal(answer.statusCode, 200, said);
  return said;
}

test("H43: 1,000 different lists at once are all answered", async (t) => {
  const etcd = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using cluster = await RegistryCluster.start({
    flags: [`--etcd-addr=${etcd}`, "--storage=rocksdb"],
  });
  const member = cluster.members.node(1).apiAddress;
  const agent = (await cluster.addAgent("edge")).apiAddress;
  // Each beginning of this folder's name is another prefix of the same keys.
  const folder = "k".repeat(LISTS);
  const keys = Array.from({ length: KEYS }, (_, at) => `${folder}/${100 + at}`);
  const success = keys.map((key) => ({
    request_put: { key: btoa(key), value: btoa("v".repeat(500)) },
  }));
  await eventually("the keys are written", () => ask(`${etcd}/v3/kv/txn`, { success }));
  await eventually("the agent knows the member", () => ask(`${agent}/v1/kv/k?keys`));

  type Entry = Record<"key" | "Key", string>;
  const ofConsul = (address: string) => async (prefix: string) =>
    JSON.parse(await ask(`${address}/v1/kv/${prefix}?recurse`)).map(({ Key }: Entry) => Key);
  const ours = (address: string) => async (prefix: string) => {
    const url = `${address}/api/kv?prefix=${prefix}`;
    if (prefix.length % 2 === 0)
      return JSON.parse(await ask(url)).entries.map(({ key }: Entry) => key);
    const lines = (await ask(url, undefined, "application/x-ndjson")).trimEnd().split("\n");
    return lines.map((line) => JSON.parse(line).key);
  };
  const ways: Record<string, (prefix: string) => Promise<string[]>> = {
    "by etcd's API": async (prefix) => {
      const range = { key: btoa(prefix), range_end: btoa("l") };
      return JSON.parse(await ask(`${etcd}/v3/kv/range`, range)).kvs.map(({ key }: Entry) =>
        atob(key),
      );
    },
    "by Consul's API": ofConsul(member),
    "by our API": ours(member),
    "by Consul's API of an agent": ofConsul(agent),
    "by our API of an agent": ours(agent),
  };
  for (const [way, list] of Object.entries(ways)) {
    await t.test(way, async () => {
      const lists = Array.from({ length: LISTS }, async (_, at) =>
        assert.deepEqual(await list(folder.slice(at)), keys),
      );
      await Promise.all(lists);
    });
  }
});
