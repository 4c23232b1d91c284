import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { type ProcessCluster, withCluster } from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { outputOf, REPOSITORY, run } from "../testing/programs.ts";
import { call, START_MS_MAX, stop, withPrograms } from "./stage.ts";

const EXAMPLE = join(REPOSITORY, "examples/offsite-backups");
const [USER, PASSWORD] = ["example", "example-password"];

const clientOf = (cluster: ProcessCluster) =>
  createClient({ endpoints: [`http://${cluster.node(1).apiAddress}`] });

test(
  "the example uploads encrypted backups, restores from there, and fails while the store is away",
  withPrograms(["age", "age-keygen", "minio", "rclone"], async (stage) => {
    const at = (name: string): string => join(stage.folder, name);
    const address = `127.0.0.1:${await freePorts(1)}`;
    const minio = stage.start("minio", ["server", at("objects"), "--address", address], {
      MINIO_ROOT_USER: USER,
      MINIO_ROOT_PASSWORD: PASSWORD,
      MINIO_BROWSER: "off",
      MINIO_UPDATE: "off",
    });
    await eventually("MinIO", () => call(`GET ${address}/minio/health/cluster`), START_MS_MAX);
    const RCLONE_CONFIG = await stage.write(
      "rclone.conf",
      `[store]\ntype = s3\nprovider = Minio\nendpoint = http://${address}\naccess_key_id = ${USER}\nsecret_access_key = ${PASSWORD}\n`,
    );
    await run("age-keygen", "-o", at("key"));
    const recipient = (await run("age-keygen", "-y", at("key"))).trim();
    const variables = `RCLONE_CONFIG=${RCLONE_CONFIG} RCLONE_RETRIES=1 RCLONE_LOW_LEVEL_RETRIES=1`;
    const command = `--backup-command=${variables} "${EXAMPLE}/upload.sh" ${recipient} store:backups`;
    const flags = ["--backup-dir", at("local"), "--backup-every-ms=1000", command];
    await withCluster({ size: 1, flags }, async (cluster) => {
      const client = clientOf(cluster);
      const { revision } = await client.write("k", "kept");
      await eventually(
        "the upload",
        async () => (await client.backupStatus()).revision === revision,
      );
      const object = `store:backups/${basename((await client.backupStatus()).file)}.age`;
      symlinkSync(cluster.node(1).program, at("caucus"));
      const environment = { RCLONE_CONFIG, PATH: `${stage.folder}:${process.env["PATH"]}` };
      await outputOf(
        stage.start(`${EXAMPLE}/restore.sh`, [at("key"), object, at("restored")], environment),
      );
      await stop(minio);
      await eventually("the failure", async () =>
        /--backup-command/.test((await client.backupStatus()).error),
      );
    });
    await withCluster({ size: 1, dataDirectories: [at("restored")] }, async (cluster) => {
      assert.equal((await clientOf(cluster).get("k"))?.value, "kept");
    });
  }),
);
