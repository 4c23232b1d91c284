import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { createSecret, createToken } from "@caucus/security";
import { ConsulApi } from "../consul/consul-api.ts";

test("H254: without a quorum, only callers with a right that works there learn who they are", async () => {
  await using cluster = await RegistryCluster.start({ size: 2, secret: createSecret() });
  const as = (token: string) =>
    new ConsulApi(cluster.members.node(1), { authorization: `Bearer ${token}` });
  const viewer = as(await cluster.token("viewer", "cluster:view", "cluster:operate", "read=*"));
  const others = [as(await cluster.token("narrow", "read=*", "backup")), as(createToken().text)];
  await eventually("the member knows them", () => others[0]?.ok("/api/auth/whoami"));
  await cluster.members.node(2).kill();
  const { rights, user } = await viewer.ok<Record<string, unknown>>("/api/auth/whoami");
  assert.deepEqual(
    [user, rights],
    ["token:viewer", ["cluster:view", "cluster:operate", "history:compact"]],
  );
  const refused = await Promise.all([
    ...others.map((other) => other.ask("/api/auth/whoami")),
    viewer.ask("/api/top"),
    viewer.ask("/api/kv/k"),
  ]);
  for (const { status, text } of refused)
    assert.ok(status >= 500 && !/token:/.test(text), `${status} ${text}`);
});
