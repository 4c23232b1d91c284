import { CaucusError, type Logger, silentLogger } from "@caucus/base";
import type {
  Chitchat,
  ChitchatId,
  ChitchatStats,
  ClusterStateSnapshot,
  IdSnapshot,
  ReadonlyNodeState,
  SealOptions,
} from "@caucus/chitchat";
import { chitchatIdKey, formatSocketAddress } from "@caucus/chitchat";
import type {
  GossipedNode,
  GossipService,
  GossipState,
  SeedCluster,
} from "../api/gossip-service.ts";
import type { ServiceInfo } from "../api/service-info.ts";
import {
  ADVERTISED_REMOVAL,
  advertisedCluster,
  advertisedSecurity,
  advertisedYield,
  FAILING_KEY,
  isReservedKey,
  RESERVED_PREFIX,
  readAdvertisement,
  SERVICE_KEY,
  serviceText,
} from "./advertisement.ts";
import type { GossipSecurity } from "./gossip-security.ts";
import { sealWarnings } from "./gossip-security.ts";
import { presentLives } from "./present-lives.ts";
import { SeedWatch } from "./seed-watch.ts";

/**
 * Limit on nodes of other gossip clusters that are named in warnings. A few examples are
 * enough to see what is wrong.
 */
const STRANGERS_SHOWN_MAX = 3;

/** Above this usage of the table of nodes, the node warns. */
const TABLE_USAGE_HIGH = 0.8;
/** The log warns again only after the usage has been below this. */
const TABLE_USAGE_LOW = 0.7;

/** This node's gossip, on top of the chitchat library. */
export class ChitchatGossip implements GossipService {
  readonly #chitchat: Chitchat;
  readonly #seal: SealOptions | undefined;
  readonly #seeds: SeedWatch;
  isServiceChosen = true;
  #service: ServiceInfo;
  #membershipEvents = 0;
  #hasLoggedFullTable = false;

  constructor(
    chitchat: Chitchat,
    service: ServiceInfo,
    seal?: SealOptions,
    logger: Logger = silentLogger,
  ) {
    this.#seeds = new SeedWatch(chitchat, logger);
    this.#seal = seal;
    this.#chitchat = chitchat;
    this.#service = service;
    chitchat.subscribeMembership(() => this.#membershipEvents++);
    chitchat.watchSeeds((nodes) => {
      this.#seeds.look(nodes);
      this.#logFullTable(logger);
    });
  }

  get clusterId(): string {
    return this.#chitchat.clusterId;
  }

  get self(): IdSnapshot {
    return idOf(this.#chitchat);
  }

  get isSealRequired(): boolean {
    return this.#seal?.mode() === "required";
  }

  liveNodes(): readonly IdSnapshot[] {
    return this.#chitchat.liveNodes().map((id) => idOf({ id }));
  }

  deadNodes(): readonly IdSnapshot[] {
    return this.#chitchat.deadNodes().map((id) => idOf({ id }));
  }

  snapshot(): ClusterStateSnapshot {
    return this.#chitchat.snapshot();
  }

  members(): readonly GossipedNode[] {
    const own = this.#chitchat.id;
    const live = new Set(this.#chitchat.liveNodes().map(chitchatIdKey));
    const isSelf = (id: ChitchatId): boolean => chitchatIdKey(id) === chitchatIdKey(own);
    const isLive = (id: ChitchatId): boolean => live.has(chitchatIdKey(id));
    const states = this.#chitchat
      .nodeStates()
      .filter(({ id }) => isSelf(id) || !isEarlierLife(id, own));
    return presentLives(states, isLive).map((state) => ({
      id: idOf(state),
      isSelf: isSelf(state.id),
      isLive: isLive(state.id),
      state: this.#stateOf(state, isLive(state.id)),
      ...(isLive(state.id) && this.#chitchat.isOverdue(state.id) ? { isOverdue: true } : {}),
      ...readAdvertisement((key) => state.get(key)),
    }));
  }

  /** Between two events, nodes are only added and first counted as dead, and versions only rise. */
  changeMark(): string {
    const states = this.#chitchat.nodeStates();
    const versions = states.reduce((sum, { maxVersion }) => sum + maxVersion, 0n);
    return `${this.#membershipEvents} ${states.length} ${this.#chitchat.deadNodes().length} ${versions}`;
  }

  warnings(): readonly string[] {
    return [
      ...this.#namesakes(),
      ...this.#strangers(),
      ...tableWarnings(this.tableUsage()),
      ...sealWarnings(this.#chitchat, this.#seal),
    ];
  }

  tableUsage(): number {
    return this.#chitchat.tableUsage();
  }

  #logFullTable(logger: Logger): void {
    const usage = this.tableUsage();
    if (usage < TABLE_USAGE_LOW) this.#hasLoggedFullTable = false;
    if (this.#hasLoggedFullTable) return;
    for (const warning of tableWarnings(usage)) {
      logger.warn(warning);
      this.#hasLoggedFullTable = true;
    }
  }

  #namesakes(): readonly string[] {
    const { node_id: name } = this.self;
    return this.#chitchat
      .namesakes()
      .map(
        (id) =>
          `the node at ${idOf({ id }).gossip_advertise_addr} has the same name as this one, ` +
          `${JSON.stringify(name)}, so other nodes can't tell them apart: start one of them with a ` +
          "different --node_id, or with a different --id if the name comes from that",
      );
  }

  #strangers(): readonly string[] {
    return this.#chitchat
      .otherClusters()
      .slice(0, STRANGERS_SHOWN_MAX)
      .map(({ address, clusterId }) => {
        const other = clusterId === undefined ? "another cluster" : `cluster "${clusterId}"`;
        return (
          `${formatSocketAddress(address)} gossips in ${other}, but this node in "${this.clusterId}", so they ` +
          "ignore each other. If they belong together, start both with the same --cluster-id"
        );
      });
  }

  seeds(): readonly string[] {
    return this.#chitchat.seedAddresses();
  }

  meetsOtherClusterId(): boolean {
    return this.#chitchat.otherClusters().length > 0;
  }

  seedCluster(): SeedCluster {
    return this.#seeds.current;
  }

  isLinkedTo(cluster: string): boolean {
    return this.#seeds.isLinkedTo(cluster);
  }

  get(key: string): string | undefined {
    return this.#chitchat.get(key);
  }

  set(key: string, value: string): void {
    refuseReserved(key);
    this.#chitchat.set(key, value);
  }

  delete(key: string): boolean {
    refuseReserved(key);
    return this.#chitchat.delete(key);
  }

  stats(): ChitchatStats {
    return this.#chitchat.stats();
  }

  tellFailing(failing: string): void {
    this.#chitchat.set(FAILING_KEY, failing);
  }

  service(): ServiceInfo {
    return this.#service;
  }

  updateService(service: ServiceInfo): void {
    this.#chitchat.set(SERVICE_KEY, serviceText(service));
    this.#service = service;
    this.isServiceChosen = true;
  }

  /** Announces that this node now belongs to the Raft cluster `cluster`. */
  joinedCluster(cluster: string): void {
    this.#say(advertisedCluster(cluster));
  }

  wasRemoved(): void {
    this.#say(ADVERTISED_REMOVAL);
  }

  /** Announces that this node's Raft cluster yields to `cluster`. */
  yieldsTo(cluster: string): void {
    const { gone, said } = advertisedYield(cluster);
    this.#chitchat.delete(gone);
    this.#say(said);
  }

  /** Announces the mode and the ids of the secrets, as they are now. */
  securedBy(security: GossipSecurity): void {
    this.#say(advertisedSecurity(security));
  }

  #say(keyValues: Readonly<Record<string, string>>): void {
    for (const [key, value] of Object.entries(keyValues)) this.#chitchat.set(key, value);
  }

  #stateOf({ hasLeft, id }: ReadonlyNodeState, isLive: boolean): GossipState {
    if (isLive) return "live";
    if (hasLeft) return "left";
    return this.#chitchat.isUndecided(id) ? "unknown" : "dead";
  }
}

function tableWarnings(usage: number): readonly string[] {
  if (usage <= TABLE_USAGE_HIGH) return [];
  return [
    `the gossip table is ${Math.round(100 * usage)} % full of live nodes and former members, and a full ` +
      "one admits no new agent: start agents with --no-gossip, or with a shorter --node_id",
  ];
}

/**
 * Whether `id` is from an earlier start of this node. The same name at the same address proves it,
 * because two running nodes can't share an address.
 */
function isEarlierLife(id: ChitchatId, own: ChitchatId): boolean {
  const [address, ownAddress] = [id, own].map((one) =>
    formatSocketAddress(one.gossipAdvertiseAddress),
  );
  return id.nodeId === own.nodeId && address === ownAddress;
}

function idOf({ id }: Pick<Chitchat, "id">): IdSnapshot {
  return {
    node_id: id.nodeId,
    generation_id: id.generationId,
    gossip_advertise_addr: formatSocketAddress(id.gossipAdvertiseAddress),
  };
}

function refuseReserved(key: string): void {
  if (!isReservedKey(key)) return;
  throw new CaucusError(
    "invalid_argument",
    `key ${JSON.stringify(key.slice(0, 60))} is reserved for the node itself: keys must not ` +
      `begin with ${RESERVED_PREFIX}, and ${SERVICE_KEY} is changed by /update_service`,
  );
}
