/** Consul and Caucus reload the same directory, and must then have the same services and checks. */
import assert from "node:assert/strict";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { RegistryCluster } from "@caucus/cli/testing";
import { ConsulApi } from "../../consul/consul-api.ts";
import { withPrograms } from "../stage.ts";
import { startConsul } from "./consul-stage.ts";

const web = (more: string) => `service {\nname = "web"\n${more}\n}\n`;
const beat = (notes: string) => `{ ttl = "1h" notes = "${notes}" }`;

/** Each is a directory, as the texts of its files. */
const TAKEN: readonly (readonly string[])[] = [
  [web("weights { passing = 5 }")],
  [web("weights { warning = 2 }")],
  [web("weights { warning = 0 }")],
  [web(`check ${beat("one")}\nchecks = [${beat("two")}, ${beat("three")}]`)],
  ['{"service": {"name": "web", "check": {"ID": "beat", "TTL": "1h"}}}'],
  [web('tags = ["a"]\ntags = ["b"]\nport = 1\nport = 010')],
  ['{"service": {"name": "web", "tags": ["a"], "tags": ["b"]}}'],
  [web(`tags = ["$\{lower("X")}", "$\{a{b}\\n}$", "\\xc3\\xa9", "\\303\\251\\u00e9"]`)],
  [web('meta { Key = "a" key = "b" }\nport = 0x50'), "limits { rpc_rate = .5 }"],
  [web('check {\nttl = "1h"\nnotes = <<END\na\nb\nEND\n}').replaceAll("\n", "\r\n")],
  [`${web("port = 1")}services = [{ name = "web" port = 2 }]`],
  [web(`port = 1 check ${beat("first")}`), web("port = 2")],
  ['check { name = "late" service_id = "web" ttl = "1h" status = "passing" }', web("")],
  Array.from({ length: 17 }, (_, at) => `check { name = "c${at}" ttl = "1h" }`),
  ['{"checks": [{"name": "d", "ttl": "1h", "notes": "a"}, {"name": "d", "ttl": "2h"}]}'],
  ['{"service": {"name": "web", "tags": [null], "meta": {"a": null}, "tagged_addresses": []}}'],
];
const REFUSED: readonly string[] = [
  web(`chek ${beat("")}`),
  web("prot = 80"),
  web("port = 09"),
  web("weights { pasing = 2 }"),
  web('check { ttl = "1h" stauts = "passing" }'),
  web('tags = ["${open"]\n#{'),
  'sevice { name = "web" }',
  'log_levle = "info"',
  web("check {}"),
  'check { name = "c" service_id = "wbe" ttl = "1h" }',
];

async function declaredIn(api: ConsulApi): Promise<unknown> {
  const rows = async (path: string, fields: string) =>
    Object.entries(await api.ok<Record<string, Record<string, unknown>>>(path))
      .filter(([id]) => !id.startsWith("caucus"))
      .map(([id, row]) => [id, fields.split(" ").map((field) => row[field])]);
  return Object.fromEntries([
    ...(await rows("agent/services", "Service Address Port Tags Meta Weights")),
    ...(await rows("agent/checks", "Name ServiceID Status Notes")),
  ]);
}

test(
  "service files are read and refused as by Consul",
  withPrograms(["consul"], async (stage) => {
    const directory = join(stage.folder, "consul.d");
    await mkdir(directory);
    // Without a directory, Consul forgets at a reload what was registered over HTTP.
    const kept = { data_dir: join(stage.folder, "consul") };
    const { address } = await startConsul(stage, kept, ["-config-dir", directory]);
    const cluster = await RegistryCluster.start({ flags: ["--consul-config-dir", directory] });
    stage.adopt(cluster);
    const [theirs, ours] = [
      new ConsulApi({ apiAddress: address }),
      new ConsulApi(cluster.members.node(1)),
    ];
    await ours.settled();
    const reload = async (texts: readonly string[], statuses: readonly number[]) => {
      await rm(directory, { recursive: true });
      await mkdir(directory);
      for (const [at, text] of texts.entries())
        await stage.write(`consul.d/${at}.${text.startsWith("{") ? "json" : "hcl"}`, text);
      const answers = [await theirs.ask("PUT agent/reload"), await ours.ask("PUT agent/reload")];
      assert.deepEqual(
        answers.map(({ status }) => status),
        statuses,
        `${texts}: ${answers.map(({ text }) => text)}`,
      );
    };
    for (const texts of TAKEN) {
      await reload(texts, [200, 200]);
      assert.deepEqual([texts, await declaredIn(ours)], [texts, await declaredIn(theirs)]);
    }
    const before = await declaredIn(ours);
    for (const text of REFUSED) await reload([text], [500, 400]);
    assert.deepEqual(await declaredIn(ours), before);

    const lone = ['check { name = "c" service_id = "db" ttl = "1h" status = "passing" }'];
    const call = async (path: string, body?: object) => {
      for (const api of [theirs, ours]) await api.ok(`PUT agent/${path}`, body);
    };
    for (const step of [
      () => call("service/register", { Name: "db" }).then(() => reload(lone, [200, 200])),
      () => call("service/register", { Name: "db", Port: 2 }),
      () => call("service/register?replace-existing-checks=true", { Name: "db" }),
      () => reload(lone, [200, 200]),
      () => call("check/deregister/c"),
      () => reload(lone, [200, 200]),
      () => reload([], [200, 200]),
    ]) {
      await step();
      assert.deepEqual(await declaredIn(ours), await declaredIn(theirs), `${step}`);
    }
  }),
);
