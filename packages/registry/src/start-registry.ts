/** Connects the registry of a node to its gossip, its cluster and the system. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { CaucusError, type Logger, parseAddress } from "@caucus/base";
import {
  nodeProblem,
  type Pairs,
  type Registration,
  registrationProblem,
} from "@caucus/kv/registry";
import type { Caller, GossipService, ServiceInfo } from "@caucus/node";
import { addressRule } from "./core/address-rule.ts";
import { ANNOUNCED_ID, announcedMeta } from "./core/announced.ts";
import { newRegistration, nodeNameOf } from "./core/definitions.ts";
import { allows } from "./core/grants.ts";
import { type AgentLink, KnownUsers } from "./driver/known-users.ts";
import { SYSTEM_TIMERS } from "./driver/pauses.ts";
import type { ClusterLink, RegistryUser, Witness } from "./driver/ports.ts";
import { Registry } from "./driver/registry.ts";
import type { FeedingNode } from "./member/member-feed.ts";
import { RegistrySource } from "./member/registry-source.ts";
import type { AuthorityPaths } from "./probes/authorities.ts";
import { Dialer } from "./probes/dialer.ts";
import { createProbe } from "./probes/probe.ts";

export interface RegistryOptions {
  /** Default none. */
  readonly nodeMeta?: Pairs | undefined;
  /** Instances of this node. Default none. */
  readonly services?: readonly Registration[] | undefined;
  /** The only IP addresses and networks, such as `10.0.0.0/8`, to which checks may go. Default all. */
  readonly checkNetworks?: readonly string[] | undefined;
  /** Where checks find certificate authorities. Default the usual places of the system. */
  readonly authorityPaths?: AuthorityPaths | undefined;
  /** Whether checks may go to link-local addresses and metadata services. Default false. */
  readonly allowsLinkLocal?: boolean | undefined;
  /** Whether `stop` removes the node with its instances. Default false: it announces a restart. */
  readonly leavesOnStop?: boolean | undefined;
  /** For how long after that announcement the node counts as up. Default 30,000. */
  readonly restartGraceMs?: number | undefined;
}

/** How the node reaches the replicated state. */
export type RegistryHome =
  | { readonly kind: "member"; readonly node: FeedingNode }
  | { readonly kind: "agent"; readonly link: AgentLink; readonly isSecured: boolean };

export interface RunningRegistry {
  readonly registry: Registry;
  /** Undefined on an agent. */
  readonly source: RegistrySource | undefined;
  /** A member goes by the caller, and an agent by the token or JWT. */
  userOf(client: { readonly caller: Caller; readonly bearer: string | undefined }): RegistryUser;
  /** For DNS. Undefined while this node does not know the role's grants. */
  mayRoleDiscover(role: string, service: string): boolean | undefined;
  /** Ends the checks and tells the cluster. Call it while the node still works; reads go on. */
  stop(): Promise<void>;
}

/** The name under which members register their HTTP API. */
const MEMBERS = "caucus";

/** @throws CaucusError `invalid_argument` for options that the cluster would refuse */
export function startRegistry(
  home: RegistryHome,
  gossip: GossipService,
  options: RegistryOptions,
  logger: Logger,
): RunningRegistry {
  const { gossip_advertise_addr: gossipAddress, node_id: gossipName } = gossip.self;
  const {
    allowsLinkLocal = false,
    leavesOnStop = false,
    nodeMeta: meta = [],
    services = [],
  } = options;
  const name = nodeNameOf(gossipName, gossipAddress);
  const address = parseAddress(gossipAddress)?.host.replace(/%.*/, "") ?? "";
  const definition = { name, address, meta, gossipName, session: newSession() };
  const problems = [
    nodeProblem({ ...definition, owner: "" }),
    ...services.map(registrationProblem),
  ];
  const problem = problems.find((each) => each !== undefined);
  if (problem !== undefined) throw new CaucusError("invalid_argument", problem);
  const rule = addressRule(options.checkNetworks ?? [], allowsLinkLocal);
  const source = home.kind === "member" ? new RegistrySource(home.node) : undefined;
  const link: ClusterLink = home.kind === "agent" ? home.link : (source as RegistrySource).link;
  const own =
    home.kind === "member"
      ? instanceAt(MEMBERS, MEMBERS, home.node.service.status().apiAddress)
      : [];
  const registry = new Registry({
    definition,
    link,
    logger,
    leadership: source?.leadership,
    timers: SYSTEM_TIMERS,
    declared: declaredBy(gossip, [
      ...own,
      ...services.map((each) => ({ ...each, isDeclared: true })),
    ]),
    witness: witnessOf(gossip),
    probe: createProbe(new Dialer(rule, options.authorityPaths ?? {})),
  });
  const users =
    home.kind === "agent"
      ? new KnownUsers(home.link, SYSTEM_TIMERS, () => registry.isCutOff)
      : undefined;
  return {
    registry,
    source,
    userOf({ bearer, caller }) {
      if (home.kind === "agent" && !home.isSecured) return anybody(link);
      return source?.userOf(caller) ?? (users as KnownUsers).userOf(bearer);
    },
    mayRoleDiscover(role, service) {
      const grants = source?.grantsOfRole(role) ?? users?.grantsOfRole(role);
      return grants && allows(grants, "discover", service);
    },
    async stop() {
      await registry.stop(leavesOnStop, options.restartGraceMs);
      source?.feed.close();
      if (home.kind === "agent") home.link.close();
    },
  };
}

/** Names this process and, after an `@`, the boot of its machine. Only Linux has an id for that. */
function newSession(): string {
  const own = randomBytes(8).toString("hex");
  try {
    return `${own}@${readFileSync("/proc/sys/kernel/random/boot_id", "latin1").slice(0, 8)}`;
  } catch {
    return own;
  }
}

function anybody(link: ClusterLink): RegistryUser {
  return {
    require: async () => {},
    rights: async () => () => true,
    write: (command) => link.write(command),
  };
}

function declaredBy(
  gossip: GossipService,
  fixed: readonly Registration[],
): () => readonly Registration[] {
  let announced: ServiceInfo | undefined;
  let all = fixed;
  return () => {
    if (gossip.service() === announced) return all;
    announced = gossip.service();
    const { host, shard, type } = announced;
    const meta = announcedMeta(type, shard, gossip.isServiceChosen ?? true);
    all = [...fixed, ...instanceAt(type, ANNOUNCED_ID, host, meta)];
    return all;
  };
}

/** Empty for an address that nobody could use, which gossip lets a node announce. */
function instanceAt(service: string, id: string, at: string, meta: Pairs = []): Registration[] {
  const { host: address, port } = parseAddress(at) ?? {};
  const registration = newRegistration({ service, id, address, port, meta, isDeclared: true });
  return registrationProblem(registration) === undefined ? [registration] : [];
}

function witnessOf(gossip: GossipService): Witness {
  return {
    // The failure detector gives a young node up to 40 s. A second witness can be quicker.
    rumours: () =>
      gossip.members().map(({ failing = "", id, isOverdue, state }) => ({
        name: id.node_id,
        failing,
        state: isOverdue ? "dead" : state,
      })),
    tell: (failing) => gossip.tellFailing?.(failing),
  };
}
