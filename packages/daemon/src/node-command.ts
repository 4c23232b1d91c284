/** `caucus node`: runs one node until a signal, the end of its parent process, or a failure. */

import { resolve } from "node:path";
import {
  assert,
  formatAddress,
  type Logger,
  MEMORY_MB_MIN,
  parseAddress,
  setMemory,
  withoutSecrets,
} from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import {
  type CliCommand,
  type CommandContext,
  defineCommand,
  EXIT_CODES,
  type ExitName,
  exitNameOf,
} from "@caucus/cli-base";
import {
  type ConsoleLogger,
  createConsoleLogger,
  isJournal,
  openLogFile,
  switchOnSignal,
  wantsColour,
} from "@caucus/cli-base/logger";
import {
  checkPorts,
  limitYoungGeneration,
  type StopSignal,
  tuneCollector,
  type WantedPort,
  watchStopSignals,
  whyNotListen,
} from "@caucus/cli-base/process";
import { AGENT_NOTICE } from "@caucus/node";
import { tuneCompiler } from "./compiler-tiers.ts";
import { followMemoryLimit } from "./follow-memory-limit.ts";
import { keepGivenFiles } from "./given-files.ts";
import { runGossipDemo } from "./gossip-demo.ts";
import { runtimeWarnings } from "./machine/runtime-warnings.ts";
import { resolveAgentSettings, resolveMemberSettings } from "./options/member-settings.ts";
import { planMemory } from "./options/memory-plan.ts";
import {
  checkNodeOptions,
  givenOfType,
  NODE_GROUPS,
  NODE_SCHEMA,
  type NodeFlags,
} from "./options/node-schema.ts";
import { machineText, withOwnAddresses } from "./options/own-addresses.ts";
import { type Addresses, listenersOf } from "./options/resolve-addresses.ts";
import type { RunningMember, StartAgent, StartMember } from "./options/settings.ts";
import { refuseTwoDirectories } from "./options/two-directories.ts";
import { type Protection, startSecurity } from "./start-security.ts";
import {
  createStartupMessages,
  isOfRaftCluster,
  type StartupMessages,
} from "./startup-messages.ts";

/**
 * After this time, the process exits even if the shutdown is not complete. No acknowledged write is
 * at risk.
 */
const SHUTDOWN_LIMIT_MS = 15_000;

export function createNodeCommand(startMember: StartMember, startAgent: StartAgent): CliCommand {
  return defineCommand({
    name: "node",
    summary: "runs one node of a cluster",
    about: [
      "Runs one node until Ctrl+C or SIGTERM. It then hands over its leadership, announces in gossip that it is leaving, and stops. A second signal ends it at once. SIGUSR2 switches its log level to debug and back; see also caucus node log-level.",
      "With --id, the node takes part in consensus and serves the key-value store. If it belongs to no cluster yet, it creates one with --bootstrap or --bootstrap-expect, creates or joins one with --join, joins the one it finds by gossip with --seed, or waits for POST /init.",
      "Without --id, it is an agent, which stores nothing and has no vote. It finds the cluster through --seed, forwards requests to a member, runs health checks, and serves queries about services from its own copy of the registry.",
    ],
    schema: NODE_SCHEMA,
    groups: NODE_GROUPS,
    check: checkNodeOptions,
    async run(given, context, _positionals, sources) {
      const ended = new AbortController();
      try {
        refuseTwoDirectories(given, sources);
        const { scaled, sizes, warning } = planMemory(given, sources);
        const flags = { ...given, ...scaled };
        setMemory(sizes);
        limitYoungGeneration(context.environment["NODE_OPTIONS"], ended.signal);
        const starters = { startMember, startAgent, hasBanner: isOfRaftCluster(sources) };
        const logger = loggerOf(flags, context, ended.signal);
        if (warning !== undefined) logger.warn(warning);
        const resolved = await withAnyAddress(await withOwnAddresses(flags));
        return await runNode(resolved, context, starters, logger, ended.signal);
      } catch (thrown) {
        return reportEnd(thrown, given, context);
      } finally {
        ended.abort();
      }
    },
  });
}

interface Starters {
  readonly startMember: StartMember;
  readonly startAgent: StartAgent;
  readonly hasBanner: boolean;
}

/** How to start the node, once its addresses are known to be free. */
interface Plan {
  readonly addresses: Addresses;
  readonly hosts: readonly string[];
  readonly start: (protection: Protection) => Promise<RunningMember>;
  /** Fields of the log line that reports where the node listens. */
  readonly facts: Readonly<Record<string, string | number>>;
  /** Only for a member with a configuration file of `raft-cluster`. */
  readonly messages: StartupMessages | undefined;
}

async function runNode(
  flags: NodeFlags,
  context: CommandContext,
  starters: Starters,
  logger: ConsoleLogger,
  ended: AbortSignal,
): Promise<ExitName> {
  if (flags.demo) {
    const stop = watchStop(flags);
    return await runGossipDemo({ flags, context, logger, start: starters.startAgent, stop });
  }
  const isWatched = starters.hasBanner || context.stdout.isTTY === true;
  if (isWatched && flags.logFile !== undefined && flags.logFormat !== "json") {
    context.stdout.write(`Logging to file: ${flags.logFile}\n`);
  }
  let plan = planOf(flags, context, starters, logger);
  const stop = watchStop(flags);
  switchOnSignal(logger.level, ended);
  try {
    await checkPorts(wantedPorts(plan.addresses, flags), (why, { option }) => {
      const own = why.includes("of this machine") ? `; ${machineText()}` : "";
      return `${why}; choose another address with ${option}${own}`;
    });
    // Only now, so that a mistake in the other options costs no invitation.
    if (flags.invitationFile !== undefined)
      plan = planOf(await invited(flags, flags.invitationFile), context, starters, logger);
    const { addresses, hosts } = plan;
    const { environment } = context;
    await keepGivenFiles(flags, environment, logger, ended);
    const protection = await startSecurity({
      flags,
      environment,
      addresses,
      hosts,
      logger,
      signal: ended,
    });
    const url = `${protection.security?.hasCertificate === true ? "https" : "http"}://${addresses.api}`;
    plan.messages?.begin(url);
    const member = await plan.start(protection);
    // Only now, because V8 would not take the code that was compiled ahead under other flags.
    tuneCollector();
    tuneCompiler();
    followMemoryLimit(MEMORY_MB_MIN[flags.id === undefined ? "agent" : "member"], logger, ended);
    announce(url, plan, member, logger);
    // A parent can't tell this from the port, where another process may answer.
    if (flags.exitWithParent) process.send?.({ listening: url }, () => {});
    for (const { advice, text } of runtimeWarnings(process.version))
      logger.warn(`${text}; ${advice}`);
    if (flags.id === undefined) logger.info(AGENT_NOTICE);
    return await runUntilStopped(member, stop.requested, plan.messages, logger);
  } finally {
    stop.dispose();
  }
}

/** Fetches the secret if need be, and adds the members to join. */
async function invited(flags: NodeFlags, invitationFile: string): Promise<NodeFlags> {
  assert(flags.secretFile !== undefined, "an invitation was let through without --secret-file");
  const { acceptInvitation } = await import("./accept-invitation.ts");
  const members = await acceptInvitation(invitationFile, flags.secretFile);
  return flags.join?.length ? flags : { ...flags, join: members };
}

function loggerOf(
  flags: NodeFlags,
  { environment, stderr, stdout }: CommandContext,
  ended: AbortSignal,
): ConsoleLogger {
  const { logFile, logFormat: format, logLevel: level } = flags;
  const sink = logFile === undefined ? stdout : openLogFile(resolve(logFile), stderr, ended);
  return createConsoleLogger({
    level,
    format,
    colour: wantsColour(sink, environment.NO_COLOR),
    sink,
    journalStream: environment["JOURNAL_STREAM"],
  });
}

/** Where standard error is read as part of a JSON log, the reason is a line of it. Elsewhere, this throws. */
function reportEnd(
  thrown: unknown,
  { logFormat }: NodeFlags,
  { environment, stderr }: CommandContext,
): ExitName {
  const output = { sink: stderr, journalStream: environment["JOURNAL_STREAM"] };
  if (logFormat !== "json" && !(logFormat === "auto" && isJournal(output))) throw thrown;
  const exit = exitNameOf(thrown);
  const reason = withDenial(thrown instanceof Error ? thrown.message : String(thrown), thrown);
  const logger = createConsoleLogger({ ...output, level: "error", format: "json", colour: false });
  logger.error(withoutSecrets(reason), { exitCode: EXIT_CODES[exit].code });
  return exit;
}

function planOf(
  flags: NodeFlags,
  { stdout, version }: CommandContext,
  { hasBanner, startAgent, startMember }: Starters,
  logger: ConsoleLogger,
): Plan {
  const logLevel = logger.level;
  const memory = flags.memoryMb === undefined ? {} : { memoryMb: flags.memoryMb };
  if (flags.id === undefined) {
    const settings = resolveAgentSettings(flags, version);
    const { addresses, http } = settings;
    return {
      addresses,
      hosts: http.hosts ?? [],
      start: (protection) =>
        startAgent({ ...settings, http: { ...http, ...protection, logLevel } }, logger),
      facts: { ...memory, ...(flags.noGossip && { gossip: "off" }) },
      messages: undefined,
    };
  }
  const settings = resolveMemberSettings(flags, flags.id, version);
  const say = (line: string): void => {
    if (flags.logFormat !== "json") stdout.write(`${line}\n`);
    else if (line !== "") logger.info(line);
  };
  const { addresses, http } = settings;
  const { dataDirectory, label } = settings.node;
  return {
    addresses,
    hosts: http.hosts ?? [],
    start: (protection) =>
      startMember({ ...settings, http: { ...http, ...protection, logLevel } }, logger),
    facts: {
      id: label,
      rpc: addresses.rpc,
      ...(dataDirectory === undefined ? {} : { dataDir: dataDirectory }),
      ...memory,
    },
    messages: hasBanner ? createStartupMessages(settings, say) : undefined,
  };
}

function watchStop(flags: NodeFlags): StopSignal {
  return watchStopSignals({
    parent: flags.exitWithParent ? "stdin" : undefined,
    reloads: flags.consulConfigDir !== undefined,
    again: () => process.exit(EXIT_CODES.interrupted.code),
  });
}

async function runUntilStopped(
  member: RunningMember,
  requested: Promise<string>,
  messages: StartupMessages | undefined,
  logger: Logger,
): Promise<ExitName> {
  const stopping = new AbortController();
  if (member.progress !== undefined) {
    // A failing member closes its storage before it reports the failure, so this may throw.
    messages?.follow(member.progress, stopping.signal).catch((thrown: unknown) => {
      logger.debug("stopped following the start", { reason: String(thrown) });
    });
  }
  const end = await Promise.race([requested, member.failed]);
  stopping.abort();
  messages?.stopping();
  if (typeof end === "string") logger.info("stopping", { reason: end });
  else logger.error("stopping", { reason: end.message });
  const limit = setTimeout(() => {
    logger.error("the shutdown took too long and was cut off", { limitMs: SHUTDOWN_LIMIT_MS });
    process.exit(EXIT_CODES.failure.code);
  }, SHUTDOWN_LIMIT_MS);
  try {
    await member.stop();
  } finally {
    clearTimeout(limit);
  }
  messages?.stopped();
  if (typeof end !== "string") throw end;
  logger.info("stopped");
  return "ok";
}

/** The addresses to listen on, without duplicates, and the flag that changes each. */
function wantedPorts(
  addresses: Addresses,
  flags: NodeFlags,
): readonly (WantedPort & { readonly option: string })[] {
  const { gossip, rpc } = addresses;
  const { api, dns, etcd } = listenersOf(addresses);
  const options = optionsOfAddresses(addresses, flags);
  return [
    ...api.map((address) => ({ address, protocol: "tcp" as const, option: options.api })),
    ...(rpc === addresses.api
      ? []
      : [{ address: rpc, protocol: "tcp" as const, option: options.rpc }]),
    ...etcd.map((address) => ({ address, protocol: "tcp" as const, option: "--etcd-addr" })),
    ...(["tcp", "udp"] as const).flatMap((protocol) =>
      dns.map((address) => ({ address, protocol, option: "--dns-addr" })),
    ),
    ...(flags.noGossip
      ? []
      : [{ address: gossip, protocol: "udp" as const, option: options.gossip }]),
  ];
}

/** For each address, the flag that changes it. */
function optionsOfAddresses(
  addresses: Addresses,
  flags: NodeFlags,
): { readonly api: string; readonly rpc: string; readonly gossip: string } {
  const fallback =
    flags.rpcAddr !== undefined && flags.listen === undefined ? "--api-addr" : "--listen";
  const api = flags.apiAddr === undefined ? fallback : "--api-addr";
  const isApart = flags.gossipAddr !== undefined || addresses.gossip !== addresses.api;
  return {
    api,
    rpc: flags.rpcAddr === undefined ? api : "--rpc-addr",
    gossip: isApart ? "--gossip-addr" : api,
  };
}

function announce(
  url: string,
  { addresses, facts }: Plan,
  { storage }: RunningMember,
  logger: Logger,
): void {
  const { dns, etcd } = listenersOf(addresses);
  logger.info(`listening on ${url}`, {
    ...(addresses.moreApi && { also: addresses.moreApi.join() }),
    ...facts,
    ...(storage === undefined ? {} : { storage }),
    gossip: facts["gossip"] ?? addresses.gossip,
    ...(addresses.etcd === undefined ? {} : { etcd: etcd.join() }),
    ...(addresses.dns === undefined ? {} : { dns: dns.join() }),
    ...(addresses.publicApi === addresses.api ? {} : { publicApi: addresses.publicApi }),
  });
}

// `[::]` means all addresses of a machine. Where the system has no IPv6, that is `0.0.0.0`.

const NO_IPV6 = ["EAFNOSUPPORT", "EPROTONOSUPPORT", "EADDRNOTAVAIL"];

/** Returns the flags with addresses on which this system can listen. */
async function withAnyAddress(given: NodeFlags): Promise<NodeFlags> {
  const replaced: Record<string, string> = {};
  for (const [field, text] of givenOfType(given, "address")) {
    const all = await Array.fromAsync(text.split(","), async (address) => {
      const { host, port = 0 } = parseAddress(address) ?? {};
      if (host !== "::") return address;
      const code = await whyNotListen({ address, protocol: "udp" });
      return NO_IPV6.includes(code ?? "") ? formatAddress({ host: "0.0.0.0", port }) : address;
    });
    replaced[field] = all.join();
  }
  return { ...given, ...replaced };
}
