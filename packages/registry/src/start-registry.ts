/** Connects the registry of a node to its gossip, its cluster and the system. */

import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { CaucusError, isHost, type Logger, parseAddress } from "@caucus/base";
import {
  ANONYMOUS,
  type Check,
  type NodeDefinition,
  nodeProblem,
  type Pairs,
  type Registration,
  registrationProblem,
} from "@caucus/kv";
import {
  aclPrincipalOf,
  type Caller,
  CheckedCaller,
  type GossipService,
  type ServiceInfo,
} from "@caucus/node";
import { addressRule } from "./core/address-rule.ts";
import { ANNOUNCED_ID, announcedMeta, MEMBERS } from "./core/announced.ts";
import { asDeclared, newRegistration, nodeNameOf } from "./core/definitions.ts";
import { allows } from "./core/grants.ts";
import {
  type AgentFacts,
  gossips,
  metaOfFacts,
  NO_GOSSIP_KEY,
} from "./core/presence/fleet-agents.ts";
import { argsOf } from "./core/script-checks.ts";
import type { AttachedCheck } from "./driver/attached-checks.ts";
import { type AgentLink, KnownUsers } from "./driver/known-users.ts";
import { SYSTEM_TIMERS } from "./driver/pauses.ts";
import type { ClusterLink, RegistryUser, Witness } from "./driver/ports.ts";
import { Registry } from "./driver/registry.ts";
import { followRules, type TokenRules } from "./driver/token-rules.ts";
import type { FeedingNode } from "./member/member-feed.ts";
import { RegistrySource } from "./member/registry-source.ts";
import type { AuthorityPaths } from "./probes/authorities.ts";
import { Dialer } from "./probes/dialer.ts";
import { createProbe } from "./probes/probe.ts";
import { type RunScript, withScripts } from "./probes/script-probe.ts";

interface Declarations {
  readonly services: readonly Registration[];
  readonly checks: readonly Check[];
  /** Of instances that are not among `services`. Default none. */
  readonly attachedChecks?: readonly AttachedCheck[];
}

export interface RegistryOptions {
  /** Default none. */
  readonly nodeMeta?: Pairs | undefined;
  /** Instances of this node. Default none. */
  readonly services?: readonly Registration[] | undefined;
  /** Reads further instances, and the checks of the node: at the start, and for each `reload`. Default none. */
  readonly declarations?: (() => Declarations) | undefined;
  /** Runs the commands of the checks in `services` and `declarations`. Default: none is run. */
  readonly runScript?: RunScript | undefined;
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
  userOf(client: {
    readonly caller: Caller;
    readonly bearer: string | undefined;
    readonly isOfConsul?: boolean | undefined;
  }): RegistryUser;
  /** Changes whenever the rights of a user may have. */
  rightsVersion?(): number;
  /** For DNS. Undefined while this node does not know the role's grants. */
  mayRoleDiscover(role: string, service: string): boolean | undefined;
  /** For DNS: follows a token of Consul by its current secret, or else the anonymous one. */
  followToken(stopping: AbortSignal, secret?: () => string): TokenRules;
  /** Reads `declarations` again, and resolves once they are registered. If they can't be read, the old ones stay. */
  reload?(): Promise<void>;
  /** Ends the checks and tells the cluster. Call it while the node still works; reads go on. */
  stop(): Promise<void>;
}

/** @throws CaucusError `invalid_argument` for options that the cluster would refuse */
export function startRegistry(
  home: RegistryHome,
  gossip: GossipService,
  options: RegistryOptions,
  logger: Logger,
): RunningRegistry {
  return startRegistryOf(gossip, home, options, logger);
}

/** What an agent that doesn't gossip says about itself. */
export interface NodeWithoutGossip {
  readonly name: string | undefined;
  /** `host:port`. The port only makes the default name unique. */
  readonly address: string;
  readonly facts: () => AgentFacts;
}

export function startRegistryOf(
  self: GossipService | NodeWithoutGossip,
  home: RegistryHome,
  options: RegistryOptions,
  logger: Logger,
): RunningRegistry {
  const { allowsLinkLocal = false, leavesOnStop = false, nodeMeta = [], runScript } = options;
  const gossip = "facts" in self ? undefined : self;
  const currentMeta = (): Pairs =>
    "facts" in self ? [...nodeMeta, ...metaOfFacts(self.facts())] : nodeMeta;
  const definition = checkedDefinition(self, currentMeta(), options);
  const rule = addressRule(options.checkNetworks ?? [], allowsLinkLocal);
  const source = home.kind === "member" ? new RegistrySource(home.node) : undefined;
  const link: ClusterLink = home.kind === "agent" ? home.link : (source as RegistrySource).link;
  const own =
    home.kind === "member"
      ? instanceAt(MEMBERS, MEMBERS, home.node.service.status().apiAddress)
      : [];
  const readAll = (): Required<Declarations> => declarationsOf(own, options);
  let read = readAll();
  const probe = createProbe(new Dialer(rule, options.authorityPaths ?? {}));
  const registry = new Registry({
    definition,
    currentMeta,
    link,
    logger,
    leadership: source?.leadership,
    timers: SYSTEM_TIMERS,
    declared: gossip ? declaredBy(gossip, () => read.services) : () => read.services,
    declaredChecks: () => read.checks,
    attachedChecks: () => read.attachedChecks,
    witness: witnessOf(gossip),
    declaredScript: (id, checkId) => runScript && scriptIn(read, id, checkId),
    probe: runScript ? withScripts(probe, runScript) : probe,
  });
  const users =
    home.kind === "agent"
      ? new KnownUsers(home.link, SYSTEM_TIMERS, () => registry.isCutOff)
      : undefined;
  return {
    registry,
    source,
    userOf({ bearer, caller, isOfConsul }) {
      if (home.kind === "agent" && !home.isSecured) return anybody(link);
      return source?.userOf(caller) ?? (users as KnownUsers).userOf(bearer, isOfConsul);
    },
    rightsVersion: () => users?.version ?? source?.feed.rightsVersion ?? 0,
    mayRoleDiscover(role, service) {
      const grants = source?.grantsOfRole(role) ?? users?.grantsOfRole(role);
      return grants && allows(grants, "discover", service);
    },
    followToken(stopping, secret = () => ANONYMOUS) {
      const user = (text = secret()): RegistryUser =>
        home.kind === "member"
          ? (source as RegistrySource).userOf(callerWith(text, home.node))
          : (users as KnownUsers).userOf(text === ANONYMOUS ? undefined : text, true);
      return followRules(user, logger, stopping);
    },
    async reload() {
      read = readAll();
      await registry.redeclare();
    },
    async stop() {
      await registry.stop(leavesOnStop, options.restartGraceMs);
      source?.feed.close();
      if (home.kind === "agent") home.link.close();
    },
  };
}

function declarationsOf(
  own: readonly Registration[],
  { declarations, services: fixed = [] }: RegistryOptions,
): Required<Declarations> {
  const { attachedChecks = [], checks = [], services: more = [] } = declarations?.() ?? {};
  const byId = new Map([...fixed, ...more].map((each) => [each.id, { ...each, isDeclared: true }]));
  // The registration of a declared instance replaces all its checks, so it must bring these along.
  const services = [...own, ...byId.values()].map((each) => {
    const added = attachedChecks.flatMap(({ check, instance }) =>
      instance === each.id ? check : [],
    );
    const kept = each.checks.filter(({ id }) => added.every((check) => check.id !== id));
    return added.length === 0 ? each : { ...each, checks: [...kept, ...added] };
  });
  return {
    services,
    checks: checks.map(asDeclared),
    attachedChecks: attachedChecks.filter(({ instance }) =>
      services.every(({ id }) => id !== instance),
    ),
  };
}

function scriptIn(read: Required<Declarations>, id: string, checkId: string): Check | undefined {
  const ofInstance =
    read.services.find((each) => each.id === id)?.checks ??
    read.attachedChecks.flatMap(({ check, instance }) => (instance === id ? check : []));
  return (id === "" ? read.checks : ofInstance).find((each) => each.id === checkId && argsOf(each));
}

function checkedDefinition(
  self: GossipService | NodeWithoutGossip,
  meta: Pairs,
  { nodeMeta = [], services = [] }: RegistryOptions,
): Omit<NodeDefinition, "owner"> {
  const [given, at] =
    "facts" in self
      ? [self.name, self.address]
      : [self.self.node_id, self.self.gossip_advertise_addr];
  const name = nodeNameOf(given ?? "", at);
  const address = parseAddress(at)?.host.replace(/%.*/, "") ?? "";
  const definition = { name, address, meta, gossipName: given ?? name, session: newSession() };
  const problem = [
    gossips({ meta: nodeMeta })
      ? undefined
      : `the key ${NO_GOSSIP_KEY} of a node's meta is reserved`,
    nodeProblem({ ...definition, owner: "" }),
    ...services.map(registrationProblem),
  ].find((each) => each !== undefined);
  if (problem !== undefined) throw new CaucusError("invalid_argument", problem);
  return definition;
}

function callerWith(secret: string, { access }: FeedingNode): Caller {
  const principal =
    secret === ANONYMOUS ? ({ kind: "acl", hash: ANONYMOUS } as const) : aclPrincipalOf(secret);
  return new CheckedCaller(access, { principal }, () => {});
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
  ofSettings: () => readonly Registration[],
): () => readonly Registration[] {
  let announced: ServiceInfo | undefined;
  let fixed = ofSettings();
  let all = fixed;
  return () => {
    if (gossip.service() === announced && ofSettings() === fixed) return all;
    [announced, fixed] = [gossip.service(), ofSettings()];
    const { host, shard, type } = announced;
    const meta = announcedMeta(type, shard, gossip.isServiceChosen ?? true);
    all = [...fixed, ...instanceAt(type, ANNOUNCED_ID, host, meta)];
    return all;
  };
}

/** Empty for an address that nobody could use, which gossip lets a node announce. */
function instanceAt(service: string, id: string, at: string, meta: Pairs = []): Registration[] {
  const { host: address = "", port } = parseAddress(at) ?? {};
  const registration = newRegistration({ service, id, address, port, meta, isDeclared: true });
  const isUsable = address === "" || isHost(address);
  return isUsable && registrationProblem(registration) === undefined ? [registration] : [];
}

function witnessOf(gossip: GossipService | undefined): Witness {
  return {
    // The failure detector gives a young node up to 40 s. A second witness can be quicker.
    rumours: () =>
      (gossip?.members() ?? []).map(({ failing = "", id, isOverdue, state }) => ({
        name: id.node_id,
        failing,
        state: isOverdue ? "dead" : state,
      })),
    tell: (failing) => gossip?.tellFailing(failing),
  };
}
