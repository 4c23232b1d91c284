/** `npm run bench agent-waits`: blocking queries that real agents hold at one member. */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { eventually } from "@caucus/base/testing";
import { metric, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { printTable } from "../print-table.ts";
import { peakMegabytes, processorMicros } from "../process-usage.ts";
import { readCount } from "../product/product-options.ts";

const AGENTS = 5;
const KEYS = 30;
const CLIENTS = new URL("./waiting-clients.js", import.meta.url);

export async function benchAgentWaits(args: readonly string[]): Promise<void> {
  const options = {
    waits: { type: "string", default: "50000" },
    secret: { type: "boolean" },
  } as const;
  const { values } = parseArgs({ args: [...args], options });
  const each = Math.ceil(readCount("--waits", values.waits, 57_000) / AGENTS);
  await using cluster = await RegistryCluster.start(
    values.secret ? { secret: createSecret() } : {},
  );
  const member = cluster.members.node(1);
  for (let at = 0; at < AGENTS; at++) await cluster.addAgent(`a${at}`, ["--connections-max=16384"]);
  const token = values.secret ? await cluster.token("bench", "read,write=*") : "";
  const write = async (folder: string, value: string): Promise<number> => {
    const operations = Array.from({ length: KEYS }, (_, at) => ({
      KV: { Verb: "set", Key: `${folder}/${at}`, Value: btoa(value) },
    }));
    const request = {
      method: "PUT",
      headers: { "x-consul-token": token },
      body: JSON.stringify(operations),
    };
    const answer = await fetch(`http://${cluster.agents[0]?.apiAddress}/v1/txn`, request);
    const text = await answer.text();
    assert.equal(answer.status, 200, text);
    return JSON.parse(text).Results[0].KV.ModifyIndex;
  };
  const index = await eventually("a write", () => write("watched", "old"));
  // An agent listens before its seed has answered.
  for (const { apiAddress } of cluster.agents) {
    const request = { headers: { "x-consul-token": token } };
    const url = `http://${apiAddress}/v1/kv/watched/0?raw`;
    await eventually("a read", async () => (await (await fetch(url, request)).text()) === "old");
  }
  const rows: string[][] = [];
  const phase = async (title: string, work: Promise<unknown>): Promise<void> => {
    const [beganMs, micros] = [performance.now(), processorMicros(member.pid)];
    const over = work.then(() => true);
    let slowestMs = 0;
    while (!(await Promise.race([over, sleep(500)]))) {
      const sentMs = performance.now();
      await write("other", `${sentMs}`);
      slowestMs = Math.max(slowestMs, performance.now() - sentMs);
    }
    const processorMs = (processorMicros(member.pid) - micros) / 1_000;
    const figures = [
      performance.now() - beganMs,
      processorMs,
      slowestMs,
      peakMegabytes(member.pid),
    ];
    rows.push([title, ...figures.map((figure) => figure.toFixed(0))]);
  };
  const clients = cluster.agents.map(({ apiAddress }) =>
    fork(CLIENTS, [apiAddress, each, KEYS, index, token].map(String)),
  );
  const ended = Promise.all(clients.map((client) => once(client, "exit")));
  const allWait = async (): Promise<boolean> =>
    (await sleep(500).then(() => metric(member, "caucus_watches_open"))) === AGENTS * each;
  try {
    await phase("they arrive", eventually("all wait", allWait, 180_000));
    await phase("they wait", sleep(10_000));
    await phase(
      "one transaction wakes all",
      write("watched", "new").then(() => ended),
    );
    for (const [code] of await ended) assert.equal(code, 0, "a client has not got the new value");
  } finally {
    for (const client of clients) client.kill();
    const title = `${(AGENTS * each).toLocaleString("en")} blocking queries`;
    printTable([title, "ms", "CPU ms of the member", "slowest write, ms", "its peak MB"], rows);
  }
}
