import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { CAUCUS_BIN } from "@caucus/cli/internal";
import { installed, RegistryCluster } from "@caucus/cli/testing";
import { ConsulApi } from "../../consul/consul-api.ts";
import { textOf } from "../../testing/programs.ts";
import { shell } from "../example.ts";
import { withPrograms } from "../stage.ts";
import { startConsul } from "./consul-stage.ts";

const UNCLEAN = ["/a", "a//b", "a/../c", ".", "a\nb"];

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

    const guide = textOf("docs/guides/consul.md");
    const blocks = /### Go back\n(.*?)\n## /s.exec(guide)?.[1]?.match(/(?<=```sh\n).*?(?=```)/gs);
    const [save = "", load = ""] = blocks ?? [];
    const run = (at: string, lines: string) =>
      shell(
        `cd ${stage.folder}; export CONSUL_HTTP_ADDR=${at}; consul() { ${installed("consul")} "$@"; }`,
        `caucus() { "${process.execPath}" "${CAUCUS_BIN}" "$@"; }`,
        lines,
      );
    const { apiAddress } = cluster.members.node(1);
    for (const key of UNCLEAN) await cluster.caucus("kv", "put", key, "1");
    const saving = save.replace(/15000 .* >/, `100 --endpoint ${apiAddress} >`);
    assert.match(await run(apiAddress, `exec 2>&1; ${saving}`), /LEFT OUT \(5\).*"a\/\/b"/);
    // A repeated export that fails leaves the good file.
    await assert.rejects(run(apiAddress, saving.replace("--for-consul", "--no-such-flag")));
    await run(address, load);
    for (const key of UNCLEAN) await cluster.caucus("kv", "delete", key);
    await ours.ok(`PUT session/destroy/${ID}`, "");
    assert.deepEqual(await contentOf(theirs), await contentOf(ours));
    assert.equal((await contentOf(theirs))?.length, 6);
  }),
);
