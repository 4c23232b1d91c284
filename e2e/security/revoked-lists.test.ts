/** What a credential has begun, at a member and through an agent. */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { ask, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { Connection } from "../mixed/apis.ts";

const NEVER = new AbortController().signal;
/** The system's buffers on the way to a client that reads nothing take less, also through an agent. */
const VALUES = 60;

test("N101: a revoked token's lists end in every API, and free their memory; H241: an agent spares no registration", async () => {
  const apiAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using cluster = await RegistryCluster.start({
    secret: createSecret(),
    flags: ["--etcd-addr", apiAddress, "--storage", "memory"],
  });
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("agent")];
  const token = await cluster.token("app", "read,write=*", "register=*");
  const at = (node: ConstructorParameters<typeof Connection>[0]) =>
    new Connection(node, token, NEVER);
  for (let key = 0; key < VALUES; key++)
    await at(member).ask(`PUT /api/kv/k/${key}`, "x".repeat(1_000_000));
  const metric = async (name: string) =>
    Number(
      new RegExp(`^caucus_http_${name} (.*)`, "m").exec(
        `${(await ask(member, "/metrics/prometheus")).body}`,
      )?.[1],
    );

  await eventually("the agent takes registrations", () =>
    at(agent).ask("PUT /api/services/web/instances/0", {}),
  );
  await cluster.caucus("throttle", "set", "token:app", "--rate", "1");
  await eventually("a burst of registrations is throttled", async () => {
    const burst = Array.from({ length: 20 }, (_, id) =>
      at(agent).ask(`PUT /api/services/web/instances/${id}`, { port: 1 + id }),
    );
    await assert.rejects(Promise.all(burst), /^Error: 429 .*throttled/);
  });
  await cluster.caucus("throttle", "delete", "token:app");

  const range = { key: btoa("k/"), range_end: btoa("k0") };
  const opens = [
    () => at({ apiAddress, tls: member.tls }).open("POST /v3/kv/range", range),
    ...[member, agent].flatMap((node) => [
      () => at(node).open("GET /v1/kv/k/?recurse"),
      () => at(node).open("GET /api/kv?prefix=k/", undefined, "application/x-ndjson"),
    ]),
  ];
  const lists = [];
  for (const open of opens)
    lists.push((await eventually("a list begins", open)).on("error", () => {}));
  assert.ok((await metric("answer_bytes")) > 1_000_000);
  await cluster.caucus("auth", "token", "revoke", token.split("_")[1] as string);
  await eventually("the lists hold nothing", async () => (await metric("answer_bytes")) === 0);
  const ends = await Promise.all(
    lists.map((list) =>
      text(list).then(
        (all) => /"reason":"(\w+)".*\n$/.exec(all.slice(-500))?.[1],
        () => "cut",
      ),
    ),
  );
  assert.deepEqual(ends, ["cut", "cut", "permission_revoked", "cut", "permission_revoked"]);
});
