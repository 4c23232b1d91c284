import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ConsulApi } from "./consul-api.ts";

test("what a credential has given ends with it", async (t) => {
  await using cluster = await RegistryCluster.start({
    secret: createSecret(),
    flags: ["--consul-token-in-url"],
  });
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("edge")];
  const other = await cluster.token("jobs", "read,write=jobs/*", "discover=*");
  const passwords = `${cluster.members.secretFile}.passwords`;
  writeFileSync(passwords, "app:secret\n");
  await cluster.caucus("auth", "user", "set", "user:app", "--roles", "jobs");
  await cluster.caucus("auth", "user", "passwords", passwords);
  const signIn = async (ttl_ms: number) => {
    const { body } = await ask(member, "/api/auth/sign-in", {
      json: { name: "app", password: "secret", ttl_ms },
    });
    return { "x-consul-token": Object(body).token };
  };

  await t.test("a token in the URL counts only where that is turned on", async () => {
    await new ConsulApi(member).ok(`catalog/services?token=${other}`);
    await new ConsulApi(member).refuses(403, /ACL not found/, "catalog/services?token=wrong");
    await eventually("the agent refuses", () =>
      new ConsulApi(agent).refuses(403, /--consul-token-in-url/, `catalog/services?token=${other}`),
    );
  });

  await t.test(
    "N104: a user that is deleted loses its sessions, and nobody else does",
    async () => {
      const users = [await signIn(60_000), { "x-consul-token": other }].map(
        (headers) => new ConsulApi(member, headers),
      );
      for (const [at, user] of users.entries()) {
        const { ID } = await user.ok<{ ID: string }>("PUT session/create");
        assert.equal(await user.ok(`PUT kv/jobs/${at}?acquire=${ID}`), true);
      }
      await cluster.caucus("auth", "user", "delete", "user:app");
      await eventually("its key is released", async () => {
        const keys = await users[1]?.ok<object[]>("kv/jobs/?recurse");
        assert.deepEqual(
          keys?.map((key) => "Session" in key),
          [false, true],
        );
      });
    },
  );

  await t.test("V14: a sign-in expires at an agent that has lost its members", async () => {
    await cluster.caucus("auth", "user", "set", "user:app", "--roles", "jobs");
    await cluster.caucus("auth", "user", "passwords", passwords);
    const edge = await eventually("the agent takes the token", async () => {
      const api = new ConsulApi(agent, await signIn(3_000));
      await api.ok("catalog/services");
      return api;
    });
    await member.kill();
    await eventually(
      "it has expired",
      async () => (await edge.ask("catalog/services")).status === 403,
    );
  });
});
