/** `caucus node --demo`: five nodes without Raft, each with its own service, in one terminal. */

import { setTimeout as sleep } from "node:timers/promises";
import {
  CaucusError,
  formatAddress,
  type LogFields,
  type Logger,
  parseAddress,
} from "@caucus/base";
import { type CommandContext, type ExitName, secretSourceOf } from "@caucus/cli-base";
import { checkPorts, type StopSignal } from "@caucus/cli-base/process";
import { checkServiceInfo, type ServiceType, serviceKind } from "@caucus/node/defaults";
import { gossipRules, httpSettings } from "./options/member-settings.ts";
import type { NodeFlags } from "./options/node-schema.ts";
import type { AgentSettings, RunningMember, StartAgent } from "./options/settings.ts";
import { firstBeyondLoopback } from "./start-security.ts";

interface DemoNode {
  /** Counted from 1. */
  readonly number: number;
  readonly type: ServiceType;
  readonly shard: number;
  readonly api: string;
  readonly gossip: string;
}

const SERVICES: readonly (readonly [ServiceType, number])[] = [
  ["searcher", 1],
  ["api_gateway", 0],
  ["data_processor", 2],
  ["storage", 3],
  ["analytics", 4],
];

const FIRST_API = "127.0.0.1:10001";
/** Added to a node's HTTP port to get its gossip port. */
const GOSSIP_DISTANCE = 1_000;

/**
 * Pause between starts, so that the first node is up before the others start, and the output is
 * easy to follow.
 */
const START_PAUSE_MS = 500;

export interface GossipDemo {
  readonly flags: NodeFlags;
  readonly context: CommandContext;
  readonly logger: Logger;
  readonly start: StartAgent;
  readonly stop: StopSignal;
}

/** By the time this settles, every node that it started has stopped. */
export async function runGossipDemo(demo: GossipDemo): Promise<ExitName> {
  const { context, flags, logger, stop } = demo;
  const running: RunningMember[] = [];
  try {
    const nodes = demoNodes(flags);
    await checkPorts(
      nodes.flatMap(({ api, gossip }) => [
        { address: api, protocol: "tcp" as const, option: "--listen" },
        { address: gossip, protocol: "udp" as const, option: "--gossip-addr" },
      ]),
      (why, { option }) => `${why}; choose the first of ${nodes.length} others with ${option}`,
    );
    await refuseExposure(demo, nodes);
    const say = (text: string): void => void context.stdout.write(`${text}\n`);
    say("🚀 Starting chitchat cluster demo with 5 nodes...");
    for (const node of nodes) {
      const reason = running.length === 0 ? undefined : await pauseUnlessStopped(stop);
      if (reason !== undefined) return stopping(logger, reason);
      say(`🔗 Starting node: node_${node.number} (${describe(node)})`);
      running.push(await startNode(demo, node, nodes));
      say(`🌐 API server listening on http://${node.api}`);
      say(`📡 Gossip protocol running on ${node.gossip}`);
    }
    say(welcomeText(nodes));
    return stopping(logger, await stop.requested);
  } finally {
    await Promise.all(running.map((node) => node.stop()));
    stop.dispose();
  }
}

async function refuseExposure(
  { context, flags, logger }: GossipDemo,
  nodes: readonly DemoNode[],
): Promise<void> {
  if (secretSourceOf(flags, context.environment) !== undefined) {
    throw new CaucusError("invalid_argument", "--demo takes no secret; try caucus demo --secure");
  }
  const open = await firstBeyondLoopback(nodes.flatMap(({ api, gossip }) => [api, gossip]));
  if (open === undefined) return;
  const danger = `whoever reaches ${open} can read and change everything in this demo`;
  if (!flags.insecure)
    throw new CaucusError("invalid_argument", `${danger}: use 127.0.0.1, or add --insecure`);
  logger.warn(danger);
}

/** Pauses between two starts. If a stop is requested meanwhile, returns the reason at once. */
function pauseUnlessStopped(stop: StopSignal): Promise<string | undefined> {
  return Promise.race([stop.requested, sleep(START_PAUSE_MS, undefined, { ref: false })]);
}

function stopping(logger: Logger, reason: string): ExitName {
  logger.info("stopping", { reason });
  return "ok";
}

async function startNode(
  { context, flags, logger, start }: GossipDemo,
  node: DemoNode,
  nodes: readonly DemoNode[],
): Promise<RunningMember> {
  const { api, gossip, number, shard, type } = node;
  const first = nodes[0];
  const addresses = {
    api,
    rpc: api,
    gossip,
    publicApi: api,
    publicRpc: api,
    publicGossip: gossip,
  };
  const settings: AgentSettings = {
    flags,
    version: context.version,
    http: httpSettings(flags, addresses),
    addresses,
    gossip: {
      ...gossipRules(flags),
      listenAddress: gossip,
      advertiseAddress: gossip,
      nodeName: `node_${number}`,
      seeds: first === undefined || first === node ? [] : [first.gossip],
      service: checkServiceInfo(type, api, shard),
    },
  };
  try {
    return await start(settings, namedLogger(logger, `node_${number}`));
  } catch (thrown) {
    const reason = thrown instanceof Error ? thrown.message : String(thrown);
    context.stdout.write(`❌ Node ${number} failed: ${reason}\n`);
    throw thrown;
  }
}

function demoNodes(flags: NodeFlags): readonly DemoNode[] {
  refuseOtherService(flags);
  if (flags.listen?.includes(","))
    throw new CaucusError("invalid_argument", "with --demo, --listen takes only one address");
  const api = firstAddress(flags.listen ?? FIRST_API, "--listen");
  const gossip =
    flags.gossipAddr === undefined
      ? firstAddress(formatAddress({ ...api, port: api.port + GOSSIP_DISTANCE }), "--listen")
      : firstAddress(flags.gossipAddr, "--gossip-addr");
  return SERVICES.map(([type, shard], index) => ({
    number: index + 1,
    type,
    shard,
    api: formatAddress({ ...api, port: api.port + index }),
    gossip: formatAddress({ ...gossip, port: gossip.port + index }),
  }));
}

function firstAddress(text: string, option: string): { host: string; port: number } {
  const address = parseAddress(text);
  if (address !== undefined && address.port + SERVICES.length - 1 <= 65_535) return address;
  throw new CaucusError(
    "invalid_argument",
    `with --demo, ${option} must leave room for ${SERVICES.length} ports up to 65535, which ${text} does not`,
  );
}

function refuseOtherService({ service = "api_gateway" }: NodeFlags): void {
  if (service === "api_gateway") return;
  const message = "--demo can't be used with --service; it sets that for its five nodes";
  throw new CaucusError("invalid_argument", message);
}

function describe({ shard, type }: DemoNode): string {
  return serviceKind(type).isSharded ? `${type}, shard ${shard}` : type;
}

function welcomeText(nodes: readonly DemoNode[]): string {
  const api = nodes[0]?.api ?? "";
  return [
    "",
    "✅ All nodes started! Check the cluster status at:",
    ...nodes.map(
      (node) => `  http://${node.api}/members (Node ${node.number} - ${describe(node)})`,
    ),
    "",
    "💡 Try updating services with:",
    `  curl "http://${api}/update_service?service_type=storage&host=${api}&shard=7"`,
    `  curl http://${nodes[1]?.api ?? api}/members`,
    "",
    "Ctrl+C stops all nodes.",
    "",
  ].join("\n");
}

/** Adds the name of the node to each log line. */
function namedLogger(logger: Logger, name: string): Logger {
  const named = (fields: LogFields | undefined): LogFields => ({ node: name, ...fields });
  return {
    debug: (message, fields) => logger.debug(message, named(fields)),
    info: (message, fields) => logger.info(message, named(fields)),
    warn: (message, fields) => logger.warn(message, named(fields)),
    error: (message, fields) => logger.error(message, named(fields)),
  };
}
