import { backupSchema, backupStatusSchema, confirmBackupSchema } from "@caucus/api";
import { openBackup } from "@caucus/server";
import { backupsOf, invalid, plain, type RouteReply, sendBackup } from "@caucus/server/http";
import type { HttpServerConfig } from "../../options.ts";
import { readOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

export function registerBackupRoutes(app: TypedApp, config: HttpServerConfig): void {
  app.get(
    "/api/backup",
    { access: "backup", kind: "plain", schema: backupSchema, exposeHeadRoute: false },
    async (request, reply) => {
      const { consistency, record } = request.query;
      if (record === "true" && consistency === "local")
        throw invalid("record=true can't be combined with consistency=local, which never counts");
      const backup = await openBackup(request.context, config, readOptions(request));
      sendBackup(reply as RouteReply, backup, config, { record: record !== "false" });
      return reply;
    },
  );
  app.post("/api/backup/confirm", plain("backup", confirmBackupSchema), async ({ body }) => {
    const backups = backupsOf(config);
    // An age needs no agreement between the clocks, and can't date a backup in the future.
    const downloadedAtMs = Math.max(0, backups.dateMs() - body.age_ms);
    await backups.changeStatus(() => ({ downloadedAtMs }));
    return { downloaded_at_ms: downloadedAtMs };
  });
  app.get("/api/backup/status", plain("cluster:view", backupStatusSchema), async () => {
    const status = backupsOf(config).status();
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
  });
}
