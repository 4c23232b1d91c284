import {
  CaucusError,
  isInRange,
  type Logger,
  OptionProblems,
  type Partially,
  parseAddress,
  pickDeclared,
  rangeText,
  silentLogger,
} from "@caucus/base";
import { KNOWN_STATE_LEVEL, type Placement, zoneProblem } from "@caucus/kv";
import {
  MEMBERS_MAX,
  type RaftConfig,
  type RaftDriverConfig,
  type RaftDriverOptions,
  type RaftOptions,
  resolveRaftConfig,
  resolveRaftDriverConfig,
} from "@caucus/raft";
import type { NodeSecurity } from "@caucus/security";
import type { EngineChoice, TableFilesLimit } from "@caucus/storage";
import { NODE_OPTIONS, type NodeLimits, RAFT_DRIVER_OPTIONS } from "../defaults.ts";
import type { GossipOptions } from "../gossip/start-gossip.ts";
import {
  AUTOPILOT_OPTIONS,
  type AutopilotConfig,
  type AutopilotLimits,
} from "../membership/autopilot/autopilot-options.ts";

/** A smaller reserve would not even hold one large write. */
const RESERVE_BYTES_MIN = 8 * 1024 * 1024;

/** Options of one node. Addresses are `host:port`, already resolved and checked. */
export interface NodeOptions extends Partially<NodeLimits> {
  /** The number given as `--id`: a positive safe integer, unique in the cluster. */
  readonly label: number;
  /**
   * Where gRPC listens. Undefined if it shares the HTTP port: the HTTP server then passes gRPC
   * connections on to the node.
   */
  readonly rpcListenAddress?: string | undefined;
  /** Where other members reach this node's gRPC. Default: `rpcListenAddress`. */
  readonly rpcAddress?: string | undefined;
  /** Where clients reach this node's HTTP API. */
  readonly apiAddress: string;
  /** Required unless storage is `memory`; created if it does not exist. */
  readonly dataDirectory?: string | undefined;
  readonly storage: EngineChoice | "memory";
  /** Limit on the database's table files. Default: none. */
  readonly tableFiles?: TableFilesLimit | undefined;
  /** gRPC addresses of nodes to form or join a cluster with. Default none. */
  readonly join?: readonly string[] | undefined;
  /**
   * Create a cluster of this node alone, unless a listed node belongs to one or gossip has shown
   * one within `gossipLookMs`. Default false.
   */
  readonly bootstrap?: boolean | undefined;
  /**
   * Create a cluster of this many nodes, including this one, that see each other through gossip (or
   * `join`). The node with the lowest label creates it. At most 64. Default: create none.
   */
  readonly bootstrapExpect?: number | undefined;
  /** N263: why this node must not help to create a cluster now, if there is a reason. */
  readonly objectionToNewCluster?: (() => Promise<string | undefined>) | undefined;
  /** Names what can fail together with this node. Autopilot spreads the voters over zones. Default: none. */
  readonly zone?: string | undefined;
  /** The node has all data, but never votes or creates a cluster. Default false. */
  readonly standby?: boolean | undefined;
  /** The shortest pause between two hand-overs of limping leaders, for simulations. */
  readonly handOverPauseMs?: number | undefined;
  /** Default: {@link AUTOPILOT_OPTIONS}. */
  readonly autopilot?: Partially<AutopilotConfig> | undefined;
  /** Default: {@link RAFT_OPTIONS}. */
  readonly raft?: (RaftOptions & RaftDriverOptions) | undefined;
  /** Default: {@link RAFT_DRIVER_OPTIONS}. */
  readonly raftDriver?: RaftDriverOptions | undefined;
  /** Default: the node does not gossip. Its gossip name defaults to `node-<label>`. */
  readonly gossip?: GossipOptions | undefined;
  /** Default: none, so all connections are plain and anybody may call. */
  readonly security?: NodeSecurity | undefined;
  /** Default: none. */
  readonly logger?: Logger | undefined;
  /** Shown by `status`. Default "unknown". */
  readonly version?: string | undefined;
  /**
   * The newest state level that this node accepts. Default: the newest that this build knows. With
   * a lower level the node behaves like an older build, which simulations need.
   */
  readonly stateLevel?: number | undefined;
  /** N260: the node keeps its cluster from rising above this level, but accepts a higher one. */
  readonly heldLevel?: number | undefined;
  /**
   * Whether this node, when it leads, makes its cluster refuse writes without a principal, for good.
   * Default: whether `security` is in mode `required`.
   */
  readonly requiresAuth?: boolean | undefined;
}

export interface NodeConfig extends NodeLimits {
  readonly label: number;
  readonly rpcListenAddress: string | undefined;
  readonly rpcAddress: string;
  readonly apiAddress: string;
  readonly dataDirectory: string | undefined;
  readonly storage: EngineChoice | "memory";
  readonly tableFiles: TableFilesLimit | undefined;
  readonly join: readonly string[];
  readonly bootstrap: boolean;
  readonly bootstrapExpect: number | undefined;
  readonly objectionToNewCluster?: NodeOptions["objectionToNewCluster"];
  readonly placement?: Placement | undefined;
  readonly handOverPauseMs?: number | undefined;
  readonly autopilot: AutopilotLimits;
  readonly raft: RaftConfig;
  readonly raftDriver: RaftDriverConfig;
  readonly gossip: GossipOptions | undefined;
  readonly security: NodeSecurity | undefined;
  readonly logger: Logger;
  readonly version: string;
  readonly stateLevel: number;
  readonly heldLevel?: number | undefined;
  readonly requiresAuth: boolean;
}

/** @throws CaucusError `invalid_argument`, which lists the invalid options and what is allowed */
export function resolveNodeConfig(options: NodeOptions): NodeConfig {
  const problems = new OptionProblems();
  const { bootstrap = false, bootstrapExpect, dataDirectory, label, rpcListenAddress } = options;
  const { rpcAddress = rpcListenAddress ?? "" } = options;
  if (!isInRange({}, label)) problems.add("label", label, rangeText({}));
  if (bootstrapExpect !== undefined) {
    const range = { max: MEMBERS_MAX };
    if (!isInRange(range, bootstrapExpect)) {
      problems.add("bootstrapExpect", bootstrapExpect, rangeText(range));
    }
    if (bootstrap) problems.add("bootstrap", true, "false if bootstrapExpect is set");
  }
  if (parseAddress(rpcAddress) === undefined) {
    problems.add("rpcAddress", rpcAddress, "host:port with a port of 1 to 65535");
  }
  if (options.storage !== "memory" && dataDirectory === undefined) {
    problems.add("dataDirectory", dataDirectory, "a path unless storage is memory");
  }
  const numbers = problems.numbers(NODE_OPTIONS, pickDeclared(NODE_OPTIONS, options));
  const { diskReserveBytes } = numbers;
  if (diskReserveBytes > 0 && diskReserveBytes < RESERVE_BYTES_MIN) {
    problems.add("diskReserveBytes", diskReserveBytes, `0, or at least ${RESERVE_BYTES_MIN}`);
  }
  const autopilot = problems.numbers(AUTOPILOT_OPTIONS, options.autopilot ?? {});
  const raft = resolveRaftConfig(options.raft ?? {}, problems);
  const raftDriver = resolveRaftDriverConfig(options.raftDriver ?? {}, problems);
  problems.refuse();
  return {
    label,
    rpcListenAddress,
    rpcAddress,
    apiAddress: options.apiAddress,
    dataDirectory,
    storage: options.storage,
    tableFiles: options.tableFiles,
    join: options.join ?? [],
    bootstrap,
    bootstrapExpect,
    objectionToNewCluster: options.objectionToNewCluster,
    placement: placementOf(options),
    handOverPauseMs: options.handOverPauseMs,
    ...numbers,
    autopilot: { ...autopilot, reachableMs: 2 * raft.electionTimeoutMs },
    raft,
    raftDriver,
    gossip: options.gossip,
    security: options.security,
    logger: options.logger ?? silentLogger,
    version: options.version ?? "unknown",
    stateLevel: options.stateLevel ?? KNOWN_STATE_LEVEL,
    heldLevel: options.heldLevel,
    requiresAuth: options.requiresAuth ?? options.security?.mode === "required",
  };
}

function placementOf({
  bootstrap,
  standby = false,
  zone = "",
}: NodeOptions): Placement | undefined {
  const problem =
    standby && bootstrap
      ? "a standby never votes, so it can't bootstrap a cluster"
      : zoneProblem(zone);
  if (problem !== undefined) throw new CaucusError("invalid_argument", problem);
  return zone !== "" || standby ? { zone, isStandby: standby } : undefined;
}
