/** `caucus import FILE --data-dir DIR`: makes the first node of a new cluster from a snapshot of etcd. */
import { existsSync } from "node:fs";
import { type FileHandle, open, stat } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { CaucusError, DecodeError, printable } from "@caucus/base";
import { type CommandContext, type Exit, makeTemporaryFolder, print, warn } from "@caucus/cli-base";
import { chunksOf } from "@caucus/cli-base/process";
import { EtcdDatabase, spool } from "@caucus/etcd";
import { replayStore } from "@caucus/node";
import { refuseLosses } from "../losses.ts";
import { type MoveFlags, moving, usage } from "../moving.ts";
import { accessLost, etcdReport, etcdReportText } from "./etcd-report.ts";

const GZIP: Buffer = Buffer.of(0x1f, 0x8b);

export async function importEtcdFile(
  given: string,
  flags: MoveFlags,
  context: CommandContext,
): Promise<Exit> {
  const { dataDir, dryRun, holdStateLevel: level, id: label, storage: engine } = flags;
  if (dataDir === undefined && !dryRun)
    throw usage(
      "a snapshot of etcd needs --data-dir DIR, which becomes the first node of a new cluster",
    );
  const path = [join(given, "member/snap/db"), join(given, "snap/db")].find(existsSync) ?? given;
  // Only a database can tell what is left of each key, so a dry run makes one too.
  const scratch = dryRun ? await makeTemporaryFolder("caucus-import-") : undefined;
  const directory = scratch?.path ?? resolve(dataDir ?? "");
  const place = { source: path, directory };
  const report = await moving(
    { store: "etcd", directory },
    {},
    context,
    async ({ signal }, bar) => {
      let file: FileHandle | undefined;
      try {
        file = await seekable(path, directory, context, signal);
        const database = await EtcdDatabase.open(file, signal, (bytes, total) =>
          bar.update(bytes, total, `read ${(bytes / 2 ** 20).toFixed(1)} MiB`),
        );
        const rights = await database.rights();
        const losses = { access: accessLost(rights), unverified: database.state().doubts };
        if (!dryRun) refuseLosses(losses, flags);
        const copied = await replayStore(database, { directory, label, engine }, { level, signal });
        for (const warning of database.state().warnings) warn(context, warning);
        const created = dryRun ? undefined : copied.created;
        return etcdReport({ ...copied, created }, rights, losses, level);
      } catch (thrown) {
        const { code, message } = CaucusError.from(thrown);
        if (!(thrown instanceof DecodeError) && code !== "unsupported") throw thrown;
        throw usage(
          printable(`${JSON.stringify(path)} can't be imported: ${message}. Nothing was saved`),
        );
      } finally {
        await file?.close();
        await scratch?.remove();
      }
    },
  );
  print(context, flags, report, etcdReportText(report, place, flags));
  refuseLosses(report.losses, flags);
  return "ok";
}

/** What comes from a pipe, or is compressed with gzip, is first copied to the disk of `directory`. */
async function seekable(
  path: string,
  directory: string,
  context: CommandContext,
  signal: AbortSignal,
): Promise<FileHandle> {
  const pieces = chunksOf(path, context, signal);
  const { value: first = new Uint8Array(0) } = await pieces.next();
  const isPacked = GZIP.equals(first.subarray(0, GZIP.length));
  if (!isPacked && path !== "-" && (await stat(path)).isFile()) {
    await pieces.return(undefined);
    return await open(path);
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    yield first;
    yield* pieces;
  }
  let folder = directory;
  while (!existsSync(folder)) folder = dirname(folder);
  if (!isPacked) return await spool(all(), folder);
  return await pipeline(Readable.from(all()), createGunzip(), (bytes) =>
    spool(bytes, folder),
  ).catch((thrown: unknown) => {
    if (!String(Object(thrown).code).startsWith("Z_")) throw thrown;
    throw new DecodeError(`it can't be decompressed: ${CaucusError.from(thrown).message}`);
  });
}
