/** What a member does for the registry: for its own, for those of agents, and for its clients. */
import { CaucusError, DecodeError, latin1 } from "@caucus/base";
import {
  type Command,
  decodeCommand,
  FEED_START,
  foldCase,
  type KeyRange,
  MEMBER_OWNER,
  ofAcl,
  onService,
  REGISTRY_LIMITS,
  type RegistryCommand,
  type RegistryEvent,
  readOldestRemoval,
  readRegistryEvent,
  readRole,
  readStateLevel,
} from "@caucus/kv";
import type { Caller, WriteResult } from "@caucus/node";
import { type Grants, type NameRange, type ServiceVerb, sightOf } from "../core/grants.ts";
import type { ClusterLink, RegistryUser } from "../driver/ports.ts";
import type { Leadership } from "../driver/presence-keeper.ts";
import { FleetFeed } from "./fleet-feed.ts";
import { type FeedingNode, MemberFeed } from "./member-feed.ts";
import { RenewalBatches } from "./renewal-batches.ts";

const OWN_WAIT_MS = 5_000;
const EVENTS_PER_TURN = 250;
const MEMBER = { kind: "member" } as const;
const EVERYTHING: Grants = { register: [["", null]], discover: [["", null]] };

const KINDS: Readonly<Record<RegistryCommand["kind"], true>> = {
  "register-instance": true,
  "deregister-instance": true,
  "set-maintenance": true,
  "set-check": true,
  "claim-node": true,
  "restore-node": true,
  "mark-node": true,
  "remove-node": true,
  "report-checks": true,
  "register-entry": true,
};

export class RegistrySource {
  readonly feed: MemberFeed;
  readonly fleetFeed: FleetFeed;
  readonly link: ClusterLink;
  readonly leadership: Leadership;
  readonly #node: FeedingNode;
  /** DNS asks about one role for each query. */
  #role: { readonly name: string; readonly version: number; readonly grants: Grants } | undefined;

  constructor(node: FeedingNode) {
    const { access, registry, service } = node;
    const feed = new MemberFeed(node);
    const renewals = new RenewalBatches((nodes) => registry.renewOnLeader(nodes));
    this.#node = node;
    this.feed = feed;
    this.fleetFeed = new FleetFeed(node, feed);
    this.link = {
      async read({ cluster: before, cursor }) {
        const cluster = feed.cluster();
        return {
          cluster,
          page: await feed.read(cluster === before ? cursor : FEED_START, OWN_WAIT_MS),
        };
      },
      write: (command) => access.writeAsMember(ownedBy(MEMBER_OWNER, command)).then(indexAfter),
      renew: (renewed) => renewals.renew(renewed),
      latestIndex: () => feed.latestIndex(),
    };
    this.leadership = {
      term: () => registry.leadingTerm(),
      dateMs: () => access.dateMs(),
      stateLevel: () => readStateLevel(access.view().state),
      oldestRemoval: () => readOldestRemoval(access.view().state),
      write: (command) =>
        service.write(command, { principal: MEMBER, forward: false }).then(indexAfter),
      onRenewals: (hear) => registry.onRenewals(hear),
    };
  }

  /** The rights that this member knows count however old they are: discovery must outlast the quorum. */
  userOf(caller: Caller): RegistryUser {
    const may = (verb: ServiceVerb, name: string): boolean =>
      caller.denial([onService(verb, name)]) === undefined;
    return {
      async require(verb, name) {
        if (!may(verb, name)) await caller.require([onService(verb, name)]);
      },
      async rights() {
        await caller.require([]);
        return may;
      },
      discoverable: async () => {
        await caller.require([]);
        return sightOf(this.grantsOf(caller).grants);
      },
      async acl() {
        await caller.require([]);
        return caller.permissions?.acl;
      },
      async requireAcl(...demands) {
        if (caller.principal?.kind !== "acl") return false;
        if (caller.denial([ofAcl(...demands)]) !== undefined)
          await caller.require([ofAcl(...demands)]);
        return true;
      },
      write: (command) =>
        caller.keyValues.write(ownedBy(caller.permissions?.user ?? "", command)).then(indexAfter),
    };
  }

  /** @throws CaucusError `invalid_argument` unless the bytes are a command of the registry */
  commandIn(bytes: Uint8Array): RegistryCommand {
    try {
      const { command, session } = decodeCommand(bytes);
      if (session === undefined && isOfRegistry(command)) return command;
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown;
    }
    const options = { outcome: "not_applied" } as const;
    throw new CaucusError(
      "invalid_argument",
      "command must be an encoded command of the registry",
      options,
    );
  }

  /** Of a caller that has been admitted. `expiresInMs` is undefined if its credential lasts. */
  grantsOf(caller: Caller): { grants: Grants; user: string; expiresInMs: number | undefined } {
    const { acceptedUntilMs, permissions, principal } = caller;
    if (permissions === undefined || principal === undefined) {
      const isOpen = caller.denial([onService("register", "")]) === undefined;
      return { grants: isOpen ? EVERYTHING : grantsBy(() => []), user: "", expiresInMs: undefined };
    }
    const { acl, expiresAtMs = 0, ranges, token, user } = permissions;
    const atMs =
      "expiresAtMs" in principal
        ? principal.expiresAtMs
        : (acceptedUntilMs ?? token?.expiresAtMs ?? expiresAtMs);
    const grants = acl
      ? { register: [], discover: [], acl }
      : grantsBy((verb) => ranges[verb] ?? []);
    return {
      grants,
      user,
      expiresInMs: atMs === 0 ? undefined : atMs - this.#node.access.dateMs(),
    };
  }

  /** A role that does not exist allows nothing. */
  grantsOfRole(name: string): Grants {
    const version = this.feed.rightsVersion;
    if (this.#role?.name !== name || this.#role.version !== version) {
      const { grants = [] } = readRole(this.#node.access.view().state, name) ?? {};
      const found = grantsBy((verb) => grants.filter(({ verbs }) => verbs.includes(verb)));
      this.#role = { name, version, grants: found };
    }
    return this.#role.grants;
  }

  /**
   * The kept events, newest first. With a service: those of its instances, and those of the nodes on
   * which it has had any, or which `hasInstanceOn` names.
   */
  async history(
    service?: string,
    hasInstanceOn?: (node: string) => boolean,
  ): Promise<RegistryEvent[]> {
    const { feed } = this;
    const latest = await feed.inTurn(() => feed.index());
    const oldest = Math.max(2, latest - REGISTRY_LIMITS.events + 1);
    const events: RegistryEvent[] = [];
    for (let from = latest; from >= oldest; from -= EVENTS_PER_TURN) {
      await feed.inTurn(() => {
        const { state } = this.#node.access.view();
        for (let index = from; index > from - EVENTS_PER_TURN && index >= oldest; index--) {
          const event = readRegistryEvent(state, index);
          // A newer one may have taken its place meanwhile.
          if (event !== undefined && event.index <= latest) events.push(event);
        }
      });
    }
    if (service === undefined) return events;
    const name = foldCase(service);
    const isOwn = (event: RegistryEvent): boolean => foldCase(event.service) === name;
    const nodes = new Set(events.filter(isOwn).map(({ node }) => node));
    return events.filter((event) =>
      event.id === ""
        ? nodes.has(event.node) || hasInstanceOn?.(event.node) === true
        : isOwn(event),
    );
  }
}

function isOfRegistry(command: Command): command is RegistryCommand {
  return Object.hasOwn(KINDS, command.kind);
}

function ownedBy(owner: string, command: RegistryCommand): RegistryCommand {
  if (command.kind !== "claim-node" && command.kind !== "restore-node") return command;
  const { definition } = command;
  return {
    ...command,
    definition: { ...definition, owner: definition.session === "" ? "" : owner },
  };
}

function indexAfter({ result }: WriteResult): number {
  return result.kind === "done" ? result.count : 0;
}

function grantsBy(rangesOf: (verb: ServiceVerb) => readonly KeyRange[]): Grants {
  const texts = (verb: ServiceVerb): NameRange[] =>
    rangesOf(verb).map(({ from, to }) => [latin1(from), to === undefined ? null : latin1(to)]);
  return { register: texts("register"), discover: texts("discover") };
}
