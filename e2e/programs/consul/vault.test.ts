import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ProcessCluster, runCommand } from "@caucus/cli/testing";
import { runRecipe } from "../../testing/recipes.ts";
import { shell, startExample } from "../example.ts";
import { call, START_MS_MAX, stop, withPrograms } from "../stage.ts";
import { initialize, startVault } from "../vault.ts";
import { startConsul } from "./consul-stage.ts";

test(
  "the example's Vault outlasts members, and its standby takes over",
  withPrograms(["vault", "curl"], async (stage) => {
    const { lines, printed } = await startExample(stage, "vault");
    assert.equal(printed.match(/still active/g)?.length, 2);
    assert.match(await shell(...lines), /^blue.*"Name":"Vault Lock"/s);
  }),
);

test(
  "Vault's data moves in from Consul, and unseals",
  withPrograms(["vault", "consul"], async (stage) => {
    const { address, running: consul } = await startConsul(stage);
    const before = await startVault(stage, { consul: { address } });
    const { asRoot, key } = await initialize(before.api);
    await stop(before.running);

    const directory = join(stage.folder, "data");
    const { code, err } = await runCommand([
      "import",
      "--from-consul",
      address,
      "--data-dir",
      directory,
    ]);
    assert.equal(code, 0, err);
    await stop(consul);
    const cluster = await ProcessCluster.start({
      size: 1,
      formedBy: () => ["--bootstrap-expect=1"],
      dataDirectories: [directory],
    });
    stage.defer(() => cluster.stop());
    const { api } = await startVault(stage, { consul: { address: cluster.node(1).apiAddress } });
    await call(`PUT ${api}/sys/unseal`, { key });
    await eventually("Vault is active", () => call(`GET ${api}/sys/health`), START_MS_MAX);
    const secret = await call<{ data: object }>(`GET ${api}/kept/colour`, undefined, asRoot);
    assert.deepEqual(secret.data, { is: "blue" });
  }),
);

test(
  "the manual's recipe undoes a deleted secret, a deleted mount and a rotation, and later secrets stay readable",
  withPrograms(["vault"], async (stage) => {
    const { http: address } = await stage.startCaucus();
    const storage = { consul: { address } };
    let vault = await startVault(stage, storage);
    const { asRoot, key } = await initialize(vault.api);
    const ask = (line: string, body?: object) =>
      call<{ data: object }>(line.replace(" ", ` ${vault.api}/`), body, asRoot);
    const restart = async (meanwhile?: () => Promise<unknown>) => {
      await stop(vault.running);
      await meanwhile?.();
      vault = await startVault(stage, storage);
      await ask("PUT sys/unseal", { key });
      await eventually("Vault is active", () => ask("GET sys/health"), START_MS_MAX);
    };
    await ask("POST sys/mounts/other", { type: "kv" });
    await ask("PUT other/colour", { is: "red" });
    const { revision } = await call<{ revision: number }>(`GET ${address}/api/kv/retention`);
    for (const line of ["DELETE kept/colour", "DELETE sys/mounts/other", "PUT sys/rotate"])
      await ask(line);

    await restart(() =>
      runRecipe("operating/backups.md", "Under Vault", stage.folder, {
        CAUCUS_ENDPOINT: address,
        revision,
      }),
    );
    await ask("PUT kept/later", { is: "green" });
    await ask("POST sys/mounts/third", { type: "kv" });
    await restart();
    for (const [path, is] of Object.entries({
      "kept/colour": "blue",
      "other/colour": "red",
      "kept/later": "green",
    }))
      assert.deepEqual((await ask(`GET ${path}`)).data, { is });
  }),
);
