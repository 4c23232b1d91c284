/** The options of `createChitchat`, with their defaults and checks. */
import { randomInt } from "node:crypto";
import { performance } from "node:perf_hooks";
import { encodeUtf8, type Logger, OptionProblems, type Rng, silentLogger } from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import { aesGcm } from "../aes-gcm.ts";
import {
  type ChitchatConfig,
  type ChitchatRuleOptions,
  resolveChitchatConfig,
} from "../core/chitchat-config.ts";
import { NODE_ID_BYTES_MAX } from "../core/cluster-state.ts";
import type { ReadonlyNodeState } from "../core/node-state.ts";
import type { RetentionPolicy } from "../core/retention.ts";
import type { SealCrypto } from "../core/seal/seal-options.ts";
import { resolveSealConfig, type SealConfig, type SealOptions } from "../core/seal/seal-options.ts";
import { parseSocketAddress, type SocketAddress } from "../core/socket-address.ts";
import { isWellFormed } from "../core/text-order.ts";
import type { DatagramTransport, GossipTimers, ResolveHost } from "./ports.ts";
import { Seeds } from "./seeds.ts";
import { UdpTransport } from "./udp-transport.ts";

export interface ChitchatOptions extends ChitchatRuleOptions {
  /** Name of this node. Keep it across restarts. At most 1,024 bytes. */
  readonly nodeId: string;
  /** Nodes gossip only with nodes of the same cluster. Default "default-cluster". */
  readonly clusterId?: string | undefined;
  /** Where to listen, as `ip:port`. Default `127.0.0.1:0`, where the system chooses the port. */
  readonly listen?: string | undefined;
  /** Another name of `listen`. */
  readonly listenAddress?: string | undefined;
  /** Where other nodes reach this one. Default: the listen address. */
  readonly advertiseAddress?: string | undefined;
  /** `ip:port` or `name:port`. Names are resolved again every 60 s; every 2 s until all are found. */
  readonly seeds?: readonly string[] | undefined;
  /** Must increase with each start. Default: the wall clock in ms. */
  readonly generationId?: bigint | undefined;
  /** Initial keys, set before the first message is sent. */
  readonly keyValues?: Readonly<Record<string, string>> | undefined;
  /**
   * Filters only what `liveNodeChanges` yields, not `liveNodes` or the choice of gossip partners.
   */
  readonly livenessFilter?: ((node: ReadonlyNodeState) => boolean) | undefined;
  /** Encrypts and authenticates gossip, which the Rust library can't. Default: plain gossip. */
  readonly seal?: SealOptions | undefined;
  /** @internal Default: every dead node stays for `deadNodeGraceMs`. */
  readonly retention?: RetentionPolicy | undefined;
  readonly logger?: Logger | undefined;
  /**
   * Source of the random numbers that choose gossip partners, and of values that strangers must not
   * guess. Default: the system's random numbers.
   */
  readonly rng?: Rng | undefined;
  readonly crypto?: SealCrypto | undefined;
  readonly transport?: DatagramTransport | undefined;
  readonly timers?: GossipTimers | undefined;
  readonly resolve?: ResolveHost | undefined;
}

/** Complete and valid options. */
export interface ChitchatSetup {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly listen: SocketAddress;
  readonly advertise: SocketAddress | undefined;
  readonly seeds: Seeds;
  readonly generationId: bigint;
  readonly keyValues: Readonly<Record<string, string>>;
  readonly livenessFilter: (node: ReadonlyNodeState) => boolean;
  readonly config: ChitchatConfig;
  readonly seal: SealConfig | undefined;
  /** @internal */
  readonly retention?: RetentionPolicy | undefined;
  readonly crypto: SealCrypto;
  readonly logger: Logger;
  readonly rng: Rng;
  readonly transport: DatagramTransport;
  readonly timers: GossipTimers;
}

/** Numbers are independent: having seen many of them does not help to predict the next. */
const systemRng: Rng = { next: () => randomInt(2 ** 32) / 2 ** 32 };

const CLUSTER_ID_BYTES_MAX = 1_024;
const U64_MAX = 2n ** 64n - 1n;

/** @throws CaucusError `invalid_argument` that lists all invalid options, and what is allowed */
export function resolveChitchatOptions(options: ChitchatOptions): ChitchatSetup {
  const {
    nodeId,
    clusterId = "default-cluster",
    listen: givenListen,
    listenAddress = givenListen ?? "127.0.0.1:0",
    advertiseAddress,
    seeds = [],
    generationId = BigInt(Date.now()),
    keyValues = {},
    livenessFilter = () => true,
    seal: sealOptions,
    crypto = aesGcm,
    logger = silentLogger,
    rng = systemRng,
    transport = new UdpTransport(logger),
    timers = nodeTimers,
    resolve = resolveHost,
    retention,
    ...rules
  } = options;
  const problems = new OptionProblems();
  checkText("nodeId", nodeId, NODE_ID_BYTES_MAX, problems);
  checkText("clusterId", clusterId, CLUSTER_ID_BYTES_MAX, problems);
  if (typeof generationId !== "bigint" || generationId < 0n || generationId > U64_MAX) {
    problems.add("generationId", generationId, "a bigint from 0 to 2^64 - 1");
  }
  const listenName = givenListen === undefined ? "listenAddress" : "listen";
  if (givenListen !== undefined && givenListen !== listenAddress)
    problems.add("listenAddress", listenAddress, "left out with listen");
  const listen = readAddress(listenName, listenAddress, problems);
  const advertise =
    advertiseAddress === undefined
      ? undefined
      : readAddress("advertiseAddress", advertiseAddress, problems);
  if (advertise?.port === 0)
    problems.add("advertiseAddress", advertiseAddress, "an address with a port above 0");
  if (advertise === undefined && (listen.host === "0.0.0.0" || listen.host === "::")) {
    const allowed = "an address that others can send to, unless advertiseAddress is set";
    problems.add(listenName, listenAddress, allowed);
  }
  const config = resolveChitchatConfig(rules, problems);
  const seal = sealOptions && resolveSealConfig(sealOptions, problems);
  if (Object.prototype.toString.call(keyValues) !== "[object Object]")
    problems.add("keyValues", keyValues, "a plain object");
  for (const [name, given] of Object.entries({ livenessFilter, resolve }))
    if (typeof given !== "function") problems.add(name, given, "a function");
  const isList = typeof seeds === "object" && Symbol.iterator in Object(seeds);
  if (!isList) problems.add("seeds", seeds, "a list of addresses");
  const found = new Seeds(isList ? Array.from(seeds, String) : [], resolve, logger, problems);
  problems.refuse();
  return {
    nodeId,
    clusterId,
    generationId,
    keyValues: { ...keyValues },
    livenessFilter,
    seal,
    crypto,
    listen,
    advertise,
    seeds: found,
    config,
    retention,
    logger,
    rng,
    transport,
    timers,
  };
}

function checkText(name: string, value: unknown, bytesMax: number, problems: OptionProblems): void {
  const isText = typeof value === "string" && value !== "" && isWellFormed(value);
  if (isText && encodeUtf8(value).length <= bytesMax) return;
  problems.add(name, value, `text of 1 to ${bytesMax} bytes of UTF-8`);
}

function readAddress(name: string, text: string, problems: OptionProblems): SocketAddress {
  const address = parseSocketAddress(String(text));
  if (address === undefined) problems.add(name, text, "ip:port or [ipv6]:port");
  return address ?? { host: "127.0.0.1", port: 1 };
}

/** The clock and timers of this process. */
const nodeTimers: GossipTimers = {
  monotonicMs: () => performance.now(),
  startTimer(delayMs, run) {
    const timer = setTimeout(run, delayMs);
    return () => clearTimeout(timer);
  },
};
