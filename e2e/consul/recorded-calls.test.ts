/** `RECORD=1 npm run test:programs -- same-answers` records the calls anew from the installed Consul. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { RegistryCluster } from "@caucus/cli/testing";
import { ConsulApi } from "./consul-api.ts";
import { firstDifference, play, RECORDED } from "./random-calls.ts";

test("random calls on keys, sessions and transactions get the answers of Consul 1.7.3", async () => {
  const recorded = readFileSync(RECORDED, "utf8").trimEnd().split("\n");
  const calls = recorded.map((line) => line.slice(0, line.indexOf(" | ")));
  await using cluster = await RegistryCluster.start();
  const api = new ConsulApi(cluster.members.node(1));
  await api.settled();
  assert.equal(firstDifference(await play(api, calls), recorded), "");
});
