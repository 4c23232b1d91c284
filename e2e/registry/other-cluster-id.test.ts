import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";

for (const secret of [undefined, createSecret()]) {
  test(`an agent ${secret ? "with" : "without"} a secret tells its clients that it lacks the members' --cluster-id`, async () => {
    await using cluster = await RegistryCluster.start({
      ...(secret && { secret }),
      flags: ["--cluster-id=prod"],
    });
    const agent = await cluster.addAgent("web-1");
    await eventually("the cause is named", async () => {
      const { body } = await ask(agent, "/api/kv/a");
      assert.match(JSON.stringify(body), /meets nodes with another --cluster-id/);
    });
  });
}
