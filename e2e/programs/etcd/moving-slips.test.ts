/** What people forget on the way from the real etcd and back. */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts, startEtcd } from "@caucus/base/testing";
import { type Ran, runCommand } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import {
  base64,
  freeAddress,
  importDuring,
  importFrom,
  must,
  put,
  startServing,
} from "../../etcd/moving.ts";
import { certificateFlags, makeCertificates, restoreAsPrinted } from "../../etcd/real-etcd.ts";
import { runRecipe } from "../../testing/recipes.ts";
import { shell } from "../example.ts";
import { START_MS_MAX, stop, withPrograms } from "../stage.ts";

const valueAt = async (address: string): Promise<string> =>
  atob((await must(address, "kv/range", { key: base64("k") })).kvs?.[0]?.["value"] ?? "");

test(
  "E18: an old member that starts again after the way back changes nothing",
  withPrograms(["etcd", "etcdctl"], async (stage) => {
    const { folder } = stage;
    const ports = await freePorts(6);
    const memberAt = (at: number) => ({
      name: `m${at}`,
      address: `127.0.0.1:${ports[at]}`,
      peer: `http://localhost:${ports[3 + at]}`,
    });
    const members = [memberAt(0), memberAt(1), memberAt(2)] as const;
    const all = members.map(({ name, peer }) => `${name}=${peer}`).join(",");
    const startOld = ({ address, name, peer }: (typeof members)[0]) =>
      stage.start("etcd", [
        ...["--name", name, "--data-dir", join(folder, name), "--initial-cluster", all],
        ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
        ...[
          "--listen-client-urls",
          `http://${address}`,
          "--advertise-client-urls",
          `http://${address}`,
        ],
      ]);
    const [first, second, forgotten] = members;
    // Each start raises the term, so that the old member would win against the restored ones.
    for (let starts = 1; starts <= 4; starts++) {
      const old = members.map(startOld);
      await eventually("etcd", () => put(forgotten.address, "k", "old"), START_MS_MAX);
      if (starts === 4)
        await shell(
          `npx caucus import --from-etcd http://${first.address} --data-dir ${folder}/caucus`,
        );
      await Promise.all(old.map(stop));
    }
    await using caucus = await startServing({ dataDirectories: [join(folder, "caucus")] });
    await put(caucus.etcd, "k", "new");
    const endpoint = `--endpoint=${caucus.cluster.node(1).apiAddress}`;
    const { out } = await runCommand(["export", `--etcd-snapshot=${folder}/back`, endpoint]);
    for (const { address, name, peer } of [first, second]) {
      const given = { NAME: name, "PEER-URL": peer, "NAME=PEER-URL": all };
      const restored = await restoreAsPrinted(out, folder, `http://${address}`, given);
      stage.defer(() => stop(restored));
    }
    await eventually("etcd", async () => assert.equal(await valueAt(first.address), "new"));

    const late = startOld(forgotten);
    const isJudged = async () =>
      /cluster ID mismatch/.test(late.printed()) || /published/.test(late.printed());
    await eventually("the others have answered the old member", isJudged, START_MS_MAX);
    assert.match(late.printed(), /cluster ID mismatch/);
    for (const { address } of [first, second]) assert.equal(await valueAt(address), "new");
  }),
);

test(
  "a user with a certificate keeps its settings in an etcd with authentication",
  withPrograms(["etcd", "etcdctl", "openssl"], async ({ folder }) => {
    await makeCertificates(folder, { api: ["/CN=apiserver"], other: ["/CN=other"] });
    await using source = await startServing({ secret: createSecret() });
    const asRoot = [
      `--endpoint=${source.cluster.node(1).apiAddress}`,
      `--secret-file=${source.cluster.secretFile}`,
    ];
    const caucus = async (line: string): Promise<string> => {
      const { code, err, out } = await runCommand([...line.split(" "), ...asRoot]);
      assert.equal(code, 0, err);
      return out;
    };
    await runRecipe("guides/kubernetes.md", "A new cluster", folder, {
      CAUCUS_ENDPOINT: source.cluster.node(1).apiAddress,
      CAUCUS_SECRET_FILE: source.cluster.secretFile,
    });
    writeFileSync(join(folder, "password"), "new\n");
    const out = await caucus(
      `export --etcd-snapshot ${folder}/back --root-password-file ${folder}/password`,
    );
    assert.match(out, /LOCKS OUT "apiserver" from compacting/);
    const url = `https://${(await freeAddress()).replace("127.0.0.1", "localhost")}`;
    await using _etcd = await restoreAsPrinted(out, folder, url);
    const as = (client: string, line: string): Promise<string> =>
      shell(
        `etcdctl --endpoints ${url} ${certificateFlags(folder, client, "cacert cert key").join(" ")} ${line}`,
      );
    await eventually("etcd", () => as("api", "put /registry/pods/a 1"));
    await as("api", "put compact_rev_key 1");
    await assert.rejects(as("api", "get elsewhere"), /permission denied/);
    await assert.rejects(as("other", "get /registry/pods/a"), /permission denied/);
  }),
);

test(
  "an import names etcd's alarm, and its compaction goes there and back",
  withPrograms(["etcd", "etcdctl"], async ({ folder }) => {
    await using etcd = await startEtcd(folder, "http", ["--auto-compaction-retention=90m"]);
    const from = ["import", `--from-etcd=http://${etcd.address}`];
    const clean = await runCommand([...from, `--data-dir=${folder}/caucus`]);
    assert.doesNotMatch(clean.err, /alarm/);
    assert.match(clean.out, /kept up to 5400 s, .* as etcd's --auto-compaction-retention asks/);

    await must(etcd.address, "maintenance/alarm", {
      action: "ACTIVATE",
      memberID: "171",
      alarm: "NOSPACE",
    });
    const full = /etcd has the alarm NOSPACE for member ab/;
    assert.match((await runCommand([...from, "--dry-run"])).err, full);
    await must(etcd.address, "maintenance/alarm", {
      action: "ACTIVATE",
      memberID: "171",
      alarm: "CORRUPT",
    });
    await shell(`etcdctl --endpoints ${etcd.address} snapshot save ${folder}/corrupt`);
    for (const source of [from, [...from, "--follow"], ["import", `${folder}/corrupt`]]) {
      const { code, err } = await runCommand([...source, `--data-dir=${folder}/refused`], {
        stdin: Buffer.alloc(0),
      });
      assert.match(
        `${code} ${err}`,
        /^11 .*unverified: .*alarm CORRUPT for member ab.*endpoint hashkv/s,
      );
      assert.ok(!existsSync(`${folder}/refused`));
    }

    await using caucus = await startServing({ dataDirectories: [join(folder, "caucus")] });
    const endpoint = `--endpoint=${caucus.cluster.node(1).apiAddress}`;
    const { out } = await runCommand(["export", `--etcd-snapshot=${folder}/back`, endpoint]);
    assert.match(
      out,
      /^ {2}etcd .* --auto-compaction-mode periodic --auto-compaction-retention 5400s/m,
    );
    const address = await freeAddress();
    await using _back = await restoreAsPrinted(out, folder, `http://${address}`);
    await eventually("etcd", () => put(address, "k"));
  }),
);

test(
  "E19: an import fails for keys of v2, for users that it may not read, and for a change of users meanwhile",
  withPrograms(["etcd", "etcdctl"], async ({ folder }) => {
    await using etcd = await startEtcd(folder, "http", [
      "--enable-v2",
      "--max-request-bytes=2000000",
    ]);
    const etcdctl = `etcdctl --endpoints ${etcd.address}`;
    await put(etcd.address, "large", "x".repeat(1_500_000));
    await shell(`${etcdctl} user add gone --no-password`);
    const [target, password] = [join(folder, "caucus"), join(folder, "password")];
    const assertRefused = ({ code, err, out }: Ran, loss: RegExp): void => {
      assert.deepEqual([code, out, existsSync(target)], [11, "", false], err);
      assert.match(err, loss);
    };
    // The relay stops first in the snapshot with the passwords, after the users have been listed.
    const during = await importDuring(etcd.address, target, () =>
      shell(`${etcdctl} user add new:a`),
    );
    assertRefused(during, /later-writes: the users or roles of etcd have changed/);

    await fetch(`http://${etcd.address}/v2/keys/old?value=1`, { method: "PUT" });
    await shell(
      `${etcdctl} user add root:a; ${etcdctl} user grant-role root root; ${etcdctl} role add all`,
      `${etcdctl} role grant-permission all read "" --from-key; ${etcdctl} user grant-role new all`,
      `${etcdctl} auth enable; echo a > ${password}`,
    );
    const from = [`--data-dir=${target}`, "--etcd-user=new", `--etcd-password-file=${password}`];
    const losses =
      /keys: .* v2 store.*\n {2}access: .*only root may read them\n.*losses keys,access\n$/;
    assertRefused(await importFrom(etcd.address, ...from), losses);
    const { code, out } = await importFrom(etcd.address, ...from, "--accept-losses=keys,access");
    assert.deepEqual([code, out.match(/LOSS ACCEPTED|has the same keys/g)?.length], [0, 2]);
  }),
);
