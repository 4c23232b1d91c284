/** Assembles a member: the node, and the HTTP server on top. */
import { resolve } from "node:path";
import { assertNever, CaucusError, type Logger } from "@caucus/base";
import { deniedDirectory, ExitError, exitNameOf, isDiskFull, systemCode } from "@caucus/cli-base";
import { adoptDatacenter } from "@caucus/consul";
import type { GrpcConnections } from "@caucus/http";
import { type RunningNode, refuseStrayFiles, startNode, whyNoRocksDb } from "@caucus/node";
import { type RunningRegistry, startRegistry } from "@caucus/registry";
import { JwtVerifier } from "@caucus/security";
import { BackupSchedule } from "./backup/backup-schedule.ts";
import { objectionOfBackups } from "./backup/earlier-backups.ts";
import { withConsulDirectory } from "./consul-directory.ts";
import { openFilesMax, RAISE_LIMIT, tableFilesLimit } from "./machine/open-files.ts";
import { givenOfType } from "./options/node-schema.ts";
import type { MemberSettings, RunningMember, StartProgress } from "./options/settings.ts";
import { type RunningAudit, startAudit } from "./start-audit.ts";
import { startHttp } from "./start-http.ts";

/** Starts the member of this process; rejects with CaucusError or ExitError. */
export async function startMember(
  settings: MemberSettings,
  logger: Logger,
): Promise<RunningMember> {
  const { security } = settings.http;
  if (security === undefined && (settings.jwt ?? settings.audit) !== undefined) {
    throw new CaucusError(
      "invalid_argument",
      "--jwt-keys-file and --audit-file need a secret: add --secret-file FILE",
    );
  }
  if (security === undefined && settings.etcd?.anonymousRole !== undefined) {
    const message = "--etcd-anonymous-role needs a secret: add --secret-file FILE";
    throw new CaucusError("invalid_argument", message);
  }
  const jwt = settings.jwt && (await JwtVerifier.open({ ...settings.jwt, logger }));
  const filesMax = openFilesMax();
  const node = await startNodeOf(settings, filesMax, logger);
  const isRestart = node.service.status().cluster !== undefined;
  let audit: RunningAudit | undefined;
  let registry: RunningRegistry | undefined;
  const schedule = settings.backup && new BackupSchedule(settings.backup, node, logger);
  const stopNode = async (): Promise<void> => {
    await registry?.stop();
    jwt?.close();
    schedule?.stop();
    await audit?.close();
    await node.stop();
  };
  try {
    if (security !== undefined)
      await adoptDatacenter(node, logger, settings.http.consul?.datacenter);
    audit =
      security && settings.audit && (await startAudit(settings.audit, node, security, logger));
    const ofEngine = await engineWarnings(settings, node, logger);
    const { gossip } = node;
    registry =
      gossip &&
      settings.registry &&
      withConsulDirectory(settings, logger, (more) =>
        startRegistry({ kind: "member", node }, gossip, { ...settings.registry, ...more }, logger),
      );
    const http = await startHttp({
      ...settings.http,
      node,
      filesMax,
      logger,
      jwt,
      audit,
      gossip,
      registry,
      addresses: settings.addresses,
      etcd: settings.etcd,
      dns: settings.dns,
      service: node.service,
      access: node.access,
      backups: node.backups,
      warnings: () => [...ofEngine, ...(schedule?.warnings() ?? [])],
      metrics: node.metrics,
      slices: node.slices,
      listenOption: sharesPort(settings) ? "--listen" : "--api-addr",
      ...(sharesPort(settings) ? { grpc: grpcOf(node, stopNode) } : {}),
    });
    return {
      failed: failureOf(node, settings),
      storage: node.service.status().storage,
      progress: () => progressOf(node, isRestart),
      async stop(): Promise<void> {
        // Transfer leadership while everything still works. On a shared port, other nodes forward
        // writes to the leader through the HTTP server, which closes next. Requests in progress are
        // still answered; new ones go elsewhere. On a shared port, closing the server stops the
        // node too.
        await registry?.stop();
        await node.handOver();
        await http.close();
        await stopNode();
      },
    };
  } catch (thrown) {
    await stopNode();
    throw thrown;
  }
}

/** Empty unless the member has LMDB without having asked for it, where others get RocksDB. */
async function engineWarnings(
  { flags }: MemberSettings,
  node: RunningNode,
  logger: Logger,
): Promise<readonly string[]> {
  const isFallback = flags.storage === "auto" && node.service.status().storage === "lmdb";
  const why = isFallback ? await whyNoRocksDb() : undefined;
  if (why === undefined) return [];
  const warning = `--storage auto uses LMDB, because RocksDB can't be loaded: ${why}; see docs/operating/storage.md, or accept it with --storage lmdb`;
  logger.warn(warning);
  return [warning];
}

function progressOf(node: RunningNode, isRestart: boolean): StartProgress {
  const { cluster, commitIndex, leader } = node.service.status();
  return {
    isRestart,
    formation: node.formation,
    hasCluster: cluster !== undefined,
    hasCommitted: leader !== undefined && commitIndex > 0,
  };
}

async function startNodeOf(
  settings: MemberSettings,
  filesMax: number | undefined,
  logger: Logger,
): Promise<RunningNode> {
  const tableFiles = tableFilesLimit(settings.flags.maxOpenFiles, filesMax);
  try {
    const gossip = { ...settings.gossip, logger };
    const { security } = settings.http;
    const { dataDirectory } = settings.node;
    // A new data directory may contain the files that options name.
    const named = givenOfType(settings.flags, "path").map(([, path]) => resolve(path));
    if (dataDirectory !== undefined) await refuseStrayFiles(dataDirectory, named);
    const { backup } = settings;
    const objectionToNewCluster = backup && (() => objectionOfBackups(backup.directory));
    const more = { security, tableFiles, gossip, logger, objectionToNewCluster };
    return await startNode({ ...settings.node, ...more });
  } catch (thrown) {
    throw startFailure(CaucusError.from(thrown), settings);
  }
}

/** The error to report for a failed start: bad options, the gRPC address, or the data directory. */
function startFailure(error: CaucusError, settings: MemberSettings): Error {
  const { dataDirectory: dataDir } = settings.node;
  if (isDiskFull(error)) return diskFull(error, dataDir);
  switch (error.code) {
    case "invalid_argument":
    case "unsupported":
      return error;
    case "unavailable":
      return new ExitError("addressInUse", error.message, error);
    default: {
      const denied = dataDir === undefined ? undefined : deniedDirectory(dataDir, error);
      if (denied !== undefined && error.code !== "conflict") return denied;
      // Add the directory to system errors. Errors of our own storage already name it.
      const isSystem = error.code === "internal" && systemCode(error) !== undefined;
      const where =
        isSystem && dataDir !== undefined ? `the data directory ${dataDir} can't be used: ` : "";
      return new ExitError("storage", `${where}${error.message}${filesAdvice(error)}`, error);
    }
  }
}

/** What to do if the process ran out of open files; empty for any other failure. */
function filesAdvice(error: Error): string {
  return systemCode(error) === "EMFILE"
    ? `. The limit on open files is too low: ${RAISE_LIMIT}`
    : "";
}

function diskFull(error: Error, dataDir: string | undefined): ExitError {
  return new ExitError(
    "diskFull",
    `the disk of the data directory ${dataDir} is full: ${error.message}`,
    error,
  );
}

/** Whether HTTP and gRPC share one port. The node itself then does not listen. */
function sharesPort({ node }: MemberSettings): boolean {
  return node.rpcListenAddress === undefined;
}

/** The node's side of a shared port. Closing it stops the node, after the last HTTP request. */
function grpcOf(node: RunningNode, close: () => Promise<void>): GrpcConnections {
  return {
    injectConnection: (connection) => node.injectConnection(connection),
    close,
  };
}

async function failureOf(node: RunningNode, settings: MemberSettings): Promise<ExitError> {
  const { dataDirectory: dataDir } = settings.node;
  const end = await node.ended;
  switch (end.kind) {
    case "poisoned":
      if (isDiskFull(end.error)) return diskFull(end.error, dataDir);
      return new ExitError(
        exitNameOf(end.error) === "unsupported" ? "unsupported" : "storage",
        `the node had to stop: ${end.error.message}${filesAdvice(end.error)}`,
        end.error,
      );
    case "refused":
      return new ExitError("refused", end.error.message, end.error);
    case "stopped":
      // Never settle: the caller that stopped the node already knows.
      return await new Promise<never>(() => {});
    default:
      return assertNever(end);
  }
}
