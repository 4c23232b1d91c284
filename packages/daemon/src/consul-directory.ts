/** `--consul-config-dir`: the services, checks and settings in the files of a Consul agent. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { CaucusError, type Logger, parseAddress } from "@caucus/base";
import { readFailureText, readTextFile } from "@caucus/cli-base";
import { type AgentFile, type AgentFiles, type OwnSettings, readAgentFiles } from "@caucus/consul";
import type { RegistryOptions, RunningRegistry } from "@caucus/registry";
import type { AgentSettings } from "./options/settings.ts";
import { runScript } from "./script-check.ts";

const FILES_MAX = 2_000;
const TOLD_MISTAKES_MAX = 10;
const TOLD_DIFFERENCES_MAX = 40;

export interface RegistryWithFiles extends RunningRegistry {
  /** What the directory had when it was last read. */
  files?(): AgentFiles | undefined;
}

/** Starts a registry with what the directory declares, and has it read that again on SIGHUP. */
export function withConsulDirectory(
  settings: Omit<AgentSettings, "version">,
  logger: Logger,
  start: (options: RegistryOptions) => RunningRegistry,
): RegistryWithFiles {
  const directory = settings.registry?.consulDirectory;
  const scripts = settings.registry?.allowsScripts ? { runScript } : {};
  if (directory === undefined) return start(scripts);
  /** Undefined until the start has read the files. */
  let earlier: AgentFiles | undefined;
  const registry: RunningRegistry = start({
    ...scripts,
    declarations() {
      const files = inDirectory(directory, () => {
        const read = readAgentFiles(filesIn(directory), ownSettingsOf(settings));
        // V21: a reload can keep what the node has. A start can't, and its clients need the node.
        const found = earlier ? [...read.mistakes, ...unknownIds(read, earlier, registry)] : [];
        if (found.length > 0) throw new Error(found.slice(0, TOLD_MISTAKES_MAX).join("; "));
        return read;
      });
      earlier = files;
      const { attachedChecks, checks, critical, differences, mistakes, notes, services } = files;
      for (const note of notes) logger.info(`--consul-config-dir: ${note}`);
      for (const difference of differences) logger.warn(`--consul-config-dir: ${difference}`);
      for (const mistake of mistakes) logger.warn(`--consul-config-dir has a mistake: ${mistake}`);
      for (const id of critical) {
        const subject = id === "" ? "this node with all its instances" : `the instance ${id}`;
        logger.warn(`${subject} is critical until the files are corrected and reloaded`);
      }
      logger.info(
        `--consul-config-dir has ${services.length} services, and ${checks.length} checks of the node`,
      );
      return { services, checks, attachedChecks };
    },
  });
  const reload = (): void =>
    void registry
      .reload?.()
      .catch((thrown: unknown) =>
        logger.error(`the reload has failed: ${CaucusError.from(thrown).message}`),
      );
  process.on("SIGHUP", reload);
  return {
    ...registry,
    files: () => earlier,
    stop: () => registry.stop().finally(() => process.off("SIGHUP", reload)),
  };
}

/** For `/readyz`, and so for the doctor. A mistake is not quoted, because it may show a password in a URL. */
export function warningsOfFiles(files: AgentFiles | undefined): string[] {
  const { critical = [], differences = [], mistakes = [] } = files ?? {};
  const effect = critical.length > 0 ? ", so this node or an instance is critical" : "";
  const untold = differences.length - TOLD_DIFFERENCES_MAX;
  return [
    ...(mistakes.length > 0 ? [`a file has a mistake, which the log names${effect}`] : []),
    ...differences.slice(0, TOLD_DIFFERENCES_MAX),
    ...(untold > 0 ? [`the log names ${untold} more differences from Consul`] : []),
  ].map((text) => `--consul-config-dir: ${text}`);
}

function ownSettingsOf({
  addresses,
  dns,
  flags,
  http,
  registry,
}: Omit<AgentSettings, "version">): OwnSettings {
  return {
    datacenter: flags.datacenter,
    nodeName: flags.nodeName,
    address: parseAddress(flags.noGossip ? addresses.publicApi : addresses.publicGossip)?.host,
    nodeMeta: registry?.nodeMeta,
    dnsDomain: dns?.domain,
    dnsTtlSeconds: dns?.ttlSeconds,
    leavesOnStop: flags.leaveOnStop,
    hasSecret: http.security !== undefined,
    hasDefaultToken: flags.consulDefaultTokenFile !== undefined,
    hasDnsToken: dns === undefined || flags.dnsTokenFile !== undefined,
    demandsCertificates: flags.clientCertAuth,
    allowsScripts: registry?.allowsScripts,
  };
}

/** Like Consul, a reload takes a new `service_id` without an instance for a typo. A known one may be away. */
function unknownIds(
  read: AgentFiles,
  earlier: AgentFiles,
  { registry }: RunningRegistry,
): string[] {
  const known = new Set(earlier.attachedChecks.map(({ instance }) => instance));
  const ofFiles = new Set(earlier.services.map(({ id }) => id));
  const staysRegistered = (id: string): boolean => {
    if (!registry.isLoaded) return !ofFiles.has(id);
    const found = registry.catalog().instance(registry.nodeName, id);
    // This very reload would remove an instance that only the earlier files had.
    return found !== undefined && !(found.isDeclared && ofFiles.has(id));
  };
  return read.attachedChecks.flatMap(({ check, instance }) =>
    known.has(instance) || staysRegistered(instance)
      ? []
      : `the check ${JSON.stringify(check.id)} has the service_id ${JSON.stringify(instance)}, which no file has, and which nobody else has registered on this node`,
  );
}

/** As Consul does: those with its two endings, by their names, and none in further folders. */
function filesIn(directory: string): AgentFile[] {
  const names = readdirSync(directory)
    .filter((name) => /\.(json|hcl)$/.test(name))
    .sort();
  if (names.length > FILES_MAX)
    throw new Error(`it must have at most ${FILES_MAX} files, not ${names.length}`);
  return names.map((name) => ({ name, read: () => textAt(join(directory, name)) }));
}

function textAt(path: string): string {
  try {
    return statSync(path).isDirectory() ? "" : readTextFile(path);
  } catch (thrown) {
    throw new Error(readFailureText(thrown));
  }
}

function inDirectory<Result>(directory: string, read: () => Result): Result {
  try {
    return read();
  } catch (thrown) {
    throw new CaucusError(
      "invalid_argument",
      `--consul-config-dir ${directory}: ${readFailureText(thrown)}`,
    );
  }
}
