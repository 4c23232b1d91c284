import { createHash, randomBytes } from "node:crypto";
import { CaucusError, formatAddress, type Logger, parseAddress, silentLogger } from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import {
  type ChitchatRuleOptions,
  createChitchat,
  formatSocketAddress,
  type MembershipEvent,
} from "@caucus/chitchat";
import type { GossipService } from "../api/gossip-service.ts";
import type { ServiceInfo } from "../api/service-info.ts";
import { GOSSIP_CLUSTER } from "../defaults.ts";
import type { GossipRuntime } from "../runtime/runtime.ts";
import {
  type Advertisement,
  advertisedKeys,
  advertisedSeeds,
  RESERVED_PREFIX,
} from "./advertisement.ts";
import { ChitchatGossip } from "./chitchat-gossip.ts";
import { type GossipSealMode, type GossipSecurity, sealOf } from "./gossip-security.ts";
import { FORGOTTEN_NODES_MAX, RETENTION_POLICY } from "./retention-policy.ts";

/** How a node takes part in gossip. Addresses are `host:port`; names are resolved at the start. */
export interface GossipOptions extends ChitchatRuleOptions {
  /** UDP. With port 0, the system chooses a port. */
  readonly listenAddress: string;
  /** The address that other nodes send to. Default: the listen address. */
  readonly advertiseAddress?: string | undefined;
  /** Nodes with another cluster id are ignored. Default {@link GOSSIP_CLUSTER}. */
  readonly clusterId?: string;
  /**
   * Must be unique, and should stay the same after a restart. Default: `server:`, the API address
   * and a suffix that follows from the gossip address; a random one if the system chooses the port.
   */
  readonly nodeName?: string | undefined;
  /** Gossip addresses of other nodes. Default none. */
  readonly seeds?: readonly string[] | undefined;
  /** Default: an API gateway at the API address. */
  readonly service?: ServiceInfo | undefined;
  /** Where clients reach the etcd API of this node. Default: it serves none. */
  readonly etcdAddress?: string | undefined;
  /** Seals gossip. Default: that of the member; without any, gossip is plain. */
  readonly security?: GossipSecurity | undefined;
  /** Default `auto`. A cluster with nodes of the Rust library needs `off`. */
  readonly sealMode?: GossipSealMode | undefined;
  /** Default: none. */
  readonly logger?: Logger | undefined;
}

export interface RunningGossip {
  readonly service: GossipService;
  /** Announces which Raft cluster this node now belongs to. */
  joinedCluster(cluster: string): void;
  /** Announces that this node was removed from its Raft cluster. */
  wasRemoved(): void;
  /** Announces that this node's Raft cluster yields to `cluster`. */
  yieldsTo(cluster: string): void;
  /** Calls `listener` when nodes come or go, and when one says something new about its cluster. */
  onChange?(listener: () => void): void;
  /** Announces that this node is leaving, which takes a limited time, then stops. Idempotent. */
  leave(): Promise<void>;
}

/**
 * Starts the gossip of one node. The simulator passes `runtime`.
 * @throws CaucusError `invalid_argument`, or `unavailable` if the address is taken
 */
export async function startGossip(
  options: GossipOptions,
  about: Omit<Advertisement, "service">,
  runtime: GossipRuntime = {},
): Promise<RunningGossip> {
  const {
    listenAddress,
    advertiseAddress,
    nodeName,
    service = { type: "api_gateway", host: about.apiAddress, shard: 0 },
    logger = silentLogger,
    security,
    sealMode = "auto",
    etcdAddress,
    ...more
  } = options;
  const seal = sealOf(security, sealMode);
  const listen = await withIpAddress(listenAddress);
  const advertised =
    advertiseAddress === undefined ? undefined : await withIpAddress(advertiseAddress);
  const ownAddress = advertised ?? listen;
  const lastingAddress = parseAddress(ownAddress) === undefined ? undefined : ownAddress;
  const hasSeeds = (more.seeds ?? []).length > 0;
  const chitchat = await createChitchat({
    clusterId: GOSSIP_CLUSTER,
    ...more,
    forgottenNodesMax: more.forgottenNodesMax ?? FORGOTTEN_NODES_MAX,
    retention: RETENTION_POLICY,
    nodeId: nodeName ?? makeNodeName(about.apiAddress, lastingAddress),
    listenAddress: listen,
    advertiseAddress: advertised,
    // Keys spread in this order, so a node never looks like one that can't tell its seeds.
    keyValues: {
      ...advertisedSeeds(hasSeeds ? [undefined] : []),
      ...advertisedKeys({ ...about, etcdAddress, service }),
    },
    logger,
    seal,
    ...runtime,
  });
  const gossip = new ChitchatGossip(chitchat, service, seal, logger);
  gossip.isServiceChosen = options.service !== undefined;
  logger.info("starting gossip", {
    node: gossip.self.node_id,
    cluster: gossip.clusterId,
    address: gossip.self.gossip_advertise_addr,
  });
  chitchat.subscribeMembership((event) => logOwnIdentity(event, gossip, logger));
  if (security !== undefined) gossip.securedBy(security);
  const unsubscribe = security?.onChange?.(() => gossip.securedBy(security));
  let left: Promise<void> | undefined;
  return {
    service: gossip,
    joinedCluster: (cluster) => gossip.joinedCluster(cluster),
    wasRemoved: () => gossip.wasRemoved(),
    yieldsTo: (cluster) => gossip.yieldsTo(cluster),
    onChange(listener) {
      chitchat.subscribeMembership(listener);
      chitchat.subscribe(RESERVED_PREFIX, listener);
    },
    leave() {
      unsubscribe?.();
      left ??= chitchat.leave();
      return left;
    },
  };
}

/**
 * Logs only events that concern this node's own name. `/members` shows when other nodes come and
 * go.
 */
function logOwnIdentity(event: MembershipEvent, gossip: GossipService, logger: Logger): void {
  const { kind } = event;
  if (kind === "generation-raised") {
    logger.info(
      "other nodes remember an earlier start of this node with the same or a higher generation; raised the generation",
      {
        generation: String(event.id.generationId),
        previous: String(event.previous.generationId),
      },
    );
  } else if (kind === "namesake-found") {
    for (const warning of gossip.warnings()) logger.warn(warning);
  } else if (kind === "namesake-gone") {
    logger.info("the other node with the name of this one is gone", {
      address: formatSocketAddress(event.id.gossipAdvertiseAddress),
    });
  }
}

/** Resolves the host name, because gossip identifies nodes by IP address. */
async function withIpAddress(text: string): Promise<string> {
  const address = parseAddress(text, 0);
  if (address === undefined) {
    throw new CaucusError("invalid_argument", `the gossip address must be host:port, not ${text}`);
  }
  try {
    const [host] = await resolveHost(address.host);
    return formatAddress({ ...address, host });
  } catch (cause) {
    const message = `the gossip address ${text} can't be used: the name ${address.host} can't be resolved`;
    throw new CaucusError("invalid_argument", message, { cause });
  }
}

const QUALITIES =
  "amber bold brisk calm clear crisp eager fair gentle grand keen kind lively lucky merry mild " +
  "neat nimble proud quick quiet rapid ready sharp silver smooth solid steady sunny swift warm wise";
const ANIMALS =
  "badger bear beaver bison crane deer dolphin eagle falcon ferret finch fox gecko hare heron " +
  "ibex jay koala lark lemur lynx marten newt otter owl puffin raven robin seal stork swan wren";

/**
 * Makes a name for a node that was given none, for example
 * `server:127.0.0.1:10001-quick-otter-3f9c`. It is random, unless `gossipAddress` is given: no two
 * running nodes advertise the same one, and a node keeps it when it restarts.
 */
export function makeNodeName(address: string, gossipAddress?: string): string {
  // A chance collision of names that stay would never end, so these get a longer suffix.
  const bytes =
    gossipAddress === undefined
      ? randomBytes(4)
      : createHash("sha256").update(gossipAddress).digest().subarray(0, 5);
  const words = [QUALITIES, ANIMALS].map((text, place) => {
    const list = text.split(" ");
    return list[bytes.readUInt8(place) % list.length];
  });
  return `server:${address}-${words.join("-")}-${bytes.toString("hex", 2)}`;
}
