import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { ConsulApi } from "../../consul/consul-api.ts";
import { paste, recipesOf } from "../../testing/recipes.ts";
import { withPrograms } from "../stage.ts";
import { startConsul } from "./consul-stage.ts";

const UNCLEAN = ["/a", "a//b", "a/../c", ".", "a\nb", "app/on\u00a0call"];

test(
  "the guide's recipe takes keys and flags back to Consul, without those that sessions hold",
  withPrograms(["consul"], async (stage) => {
    await using cluster = await RegistryCluster.start();
    const { address } = await startConsul(stage);
    const [ours, theirs] = [cluster.members.node(1), { apiAddress: address }].map(
      (node) => new ConsulApi(node),
    ) as [ConsulApi, ConsulApi];
    await theirs.ok("PUT kv/deleted-since", "old");
    await ours.ok("PUT kv/%C3%A4/%22?flags=18446744073709551615", "\0ÿ");
    await ours.ok("PUT kv/empty", "");
    const { ID } = await eventually("a session", () =>
      ours.ok<{ ID: string }>("PUT session/create", { Behavior: "delete" }),
    );
    await ours.ok(`PUT kv/leader?acquire=${ID}`, "me");
    const contentOf = async (api: ConsulApi) =>
      (await api.ask("kv/?recurse")).text
        .match(/"(Key|Flags|Value)": ?[^,\n}]*/g)
        ?.map((field) => field.replace(": ", ":"))
        .sort();

    const [save = "", load] = recipesOf("guides/consul.md", "Go back");
    const run = (block?: string) => paste(block, stage.folder, { CONSUL_HTTP_ADDR: address });
    const saving = (more = "") =>
      run(
        save.replace(
          /15000 .* >/,
          `100 --endpoint ${cluster.members.node(1).apiAddress} ${more} >`,
        ),
      );
    for (const key of UNCLEAN) await cluster.caucus("kv", "put", key, "1");
    await ours.ok("PUT kv/large", "x".repeat(600_000));
    await assert.rejects(saving(), /keys: .*"a\/\/b".*--accept-losses keys/s);
    await assert.rejects(run(load), /keys.json/);
    // The operator is wrong about the limit of this Consul.
    await saving("--accept-losses keys --consul-value-bytes-max 600000");
    await assert.rejects(run(load), /413/);
    assert.equal((await theirs.ask("kv/deleted-since")).status, 200);

    assert.match(await saving("--accept-losses keys"), /ACCEPTED.*call".*"large"/s);
    // A repeated export that fails leaves the good file.
    await assert.rejects(saving());
    await run(load);
    await cluster.caucus("kv", "delete", "large");
    for (const key of UNCLEAN) await cluster.caucus("kv", "delete", key);
    await ours.ok(`PUT session/destroy/${ID}`, "");
    assert.deepEqual(await contentOf(theirs), await contentOf(ours));
    assert.equal((await contentOf(theirs))?.length, 6);
  }),
);
