import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { backupSchema, backupStatusSchema } from "@caucus/api";
import { CaucusError, type Logger } from "@caucus/base";
import { type Backups, type OpenBackup, toHave } from "@caucus/node";
import type { HttpServerConfig } from "../../options.ts";
import { readOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

/** Cutting a connection drops what is unread, so the client gets this long to read why. */
const CUT_AFTER_MS = 1_000;

export function registerBackupRoutes(app: TypedApp, { backups, logger }: HttpServerConfig): void {
  const own = (): Backups => {
    if (backups === undefined) throw new CaucusError("unavailable", "this node makes no backups");
    return backups;
  };
  app.get(
    "/api/backup",
    { access: "backup", schema: backupSchema, exposeHeadRoute: false },
    async ({ caller, query, raw }, reply) => {
      const backup = await own().open(
        readOptions(query.consistency ?? "linearizable", query.timeout_ms),
      );
      // H94: the client may have gone meanwhile.
      if (raw.socket.destroyed) {
        backup.close();
        return reply.hijack();
      }
      reply.raw.once("close", () => backup.close());
      const hold = caller.hold([toHave("backup")], ({ message }) => backup.close(message));
      reply.raw.once("close", () => hold.release());
      const body = Readable.from(sent(backup, own(), logger), { objectMode: false });
      return reply
        .type("application/octet-stream")
        .header("cache-control", "no-store")
        .send(body as never);
    },
  );
  app.get(
    "/api/backup/status",
    { access: "cluster:view", schema: backupStatusSchema },
    async () => {
      const status = own().status();
      const { bytes, error, failures, file, revision } = status;
      return {
        every_ms: status.everyMs,
        succeeded_at_ms: status.succeededAtMs,
        node_id: status.label,
        verified_at_ms: status.verifiedAtMs,
        downloaded_at_ms: status.downloadedAtMs,
        file,
        revision,
        bytes,
        failures,
        error,
      };
    },
  );
}

/** An error cuts the connection, so that no client mistakes a part for the whole. */
async function* sent(
  { bytes, manifest }: OpenBackup,
  backups: Backups,
  logger: Logger,
): AsyncGenerator<Uint8Array> {
  const { createdAtMs: downloadedAtMs, isLocal, revision } = manifest;
  try {
    yield* bytes;
  } catch (thrown) {
    logger.warn(`a backup for a client failed: ${CaucusError.from(thrown).message}`, { revision });
    await sleep(CUT_AFTER_MS);
    throw thrown;
  }
  logger.info("sent a backup", { revision });
  // The backup is good even if the cluster can't take note of it.
  if (!isLocal) await backups.changeStatus(() => ({ downloadedAtMs })).catch(() => {});
}
