/** `RECORD=1 npm run test:programs -- same-rights` records the calls anew from the installed Consul. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Agent } from "node:https";
import { test } from "node:test";
import { freePorts } from "@caucus/base/testing";
import { ConsulApi } from "../consul-api.ts";
import { firstUnmeantDifference, play, RECORDED, secretOf } from "./random-rights.ts";
import { startSecured } from "./secured-cluster.ts";

const ETCD_METHODS = { GET: "range", PUT: "put", DELETE: "deleterange" };

test("K142: random tokens are allowed, filtered and refused as by Consul 1.7.3, and in no API get more", async (t) => {
  // A handshake for each call would cost more than all the rest.
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  const recorded = readFileSync(RECORDED, "utf8").trimEnd().split("\n");
  const calls = recorded.map((line) => line.slice(0, line.lastIndexOf(" | ")));
  const etcdAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using secured = await startSecured(["--etcd-addr", etcdAddress]);
  const member = secured.cluster.members.node(1);
  const tried = { keys: 0, services: 0 };
  const tryElsewhere = async (client: string, call: string, outcome: string) => {
    if (client === "root") return;
    const headers = client === "none" ? {} : { authorization: `Bearer ${secretOf(client)}` };
    const ours = new ConsulApi(member, headers, agent);
    const refusal = client === "none" ? 401 : 403;
    const [, method, key] = /^(\w+) kv\/([^?]+)$/.exec(call) ?? [];
    if (key !== undefined && outcome === "403") {
      tried.keys++;
      assert.equal((await ours.ask(`${method} /api/kv/${key}`, "")).status, refusal, call);
      const etcd = new ConsulApi({ apiAddress: etcdAddress, tls: member.tls }, headers, agent);
      const path = `POST /v3/kv/${ETCD_METHODS[method as "GET"]}`;
      assert.match(
        (await etcd.ask(path, { key: btoa(key) })).text,
        /permission denied|user name is empty/,
        call,
      );
    }
    const [, service] = /^GET health\/service\/(.*)/.exec(call) ?? [];
    const { status, text } = service
      ? await ours.ask(`/api/services/${service}`)
      : { status: 0, text: "" };
    if (status !== 200) return;
    tried.services++;
    for (const { node } of JSON.parse(text).instances)
      assert.ok(outcome.toLowerCase().split(" ").includes(node), `${call} shows ${node}`);
  };
  assert.equal(
    firstUnmeantDifference(await play(member, secured.root, calls, tryElsewhere, agent), recorded),
    "",
  );
  assert.ok(tried.keys > 10 && tried.services > 0, JSON.stringify(tried));
});
