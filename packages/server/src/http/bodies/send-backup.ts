import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, type Logger } from "@caucus/base";
import { type Backups, type OpenBackup, type ReadOptions, toHave } from "@caucus/node";
import type { RequestContext } from "../../context/request-context.ts";
import type { ServerConfig } from "../../options.ts";
import type { RouteReply } from "../exchange.ts";

/** Cutting a connection drops what is unread, so the client gets this long to read why. */
const CUT_AFTER_MS = 1_000;

export function backupsOf({ backups }: Pick<ServerConfig, "backups">): Backups {
  if (backups === undefined) throw new CaucusError("unavailable", "this node makes no backups");
  return backups;
}

/** Opens a backup that is closed with its request, or when the caller loses the permission. */
export async function openBackup(
  context: RequestContext,
  config: Pick<ServerConfig, "backups">,
  options: ReadOptions,
): Promise<OpenBackup> {
  const backup = await backupsOf(config).open({ ...options, context });
  context.onClose(() => backup.close());
  context.endWithout([toHave("backup")], true);
  context.onRevoked(({ message }) => backup.close(message));
  return backup;
}

interface SendOptions {
  /** Whether it counts as a download once it is sent. A local one never does. Default: true. */
  readonly record?: boolean;
  readonly wrap?: (bytes: AsyncIterable<Uint8Array>) => Readable;
}

export function sendBackup(
  reply: RouteReply,
  backup: OpenBackup,
  config: Pick<ServerConfig, "backups" | "logger">,
  { record = true, wrap = (bytes) => Readable.from(bytes, { objectMode: false }) }: SendOptions,
): RouteReply {
  // H94: the client may have gone meanwhile.
  if (!reply.request.context.isOpen) return reply.send();
  return reply
    .type("application/octet-stream")
    .header("cache-control", "no-store")
    .send(wrap(sent(backup, backupsOf(config), config.logger, record)));
}

/** An error cuts the connection, so that no client mistakes a part for the whole. */
async function* sent(
  { bytes, manifest }: OpenBackup,
  backups: Backups,
  logger: Logger,
  record: boolean,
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
  if (record && !isLocal) await backups.changeStatus(() => ({ downloadedAtMs })).catch(() => {});
}
