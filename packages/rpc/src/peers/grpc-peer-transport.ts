import { type Logger, type Rng, silentLogger } from "@caucus/base";
import {
  MEMBERS_MAX,
  type Member,
  type MemberKey,
  type Message,
  type PeerTransport,
  type SnapshotHeader,
  type SnapshotOutcome,
  type SnapshotSource,
} from "@caucus/raft";
import type { NodeSecurity } from "@caucus/security";
import type { LocalPeer } from "../grpc/protocol.ts";
import type { PeerRegistry } from "../receipts/peer-registry.ts";
import { RPC_DEFAULTS, type RpcConfig } from "../rpc-config.ts";
import { type LinkContext, type LinkState, PeerLink } from "./peer-link.ts";
import { type SnapshotSending, startSnapshotSending } from "./snapshot-sender.ts";

/** Limit on addresses that other nodes have suggested for one peer. The oldest is dropped first. */
const SUGGESTIONS_MAX = 3;

export interface GrpcPeerTransportOptions {
  readonly self: LocalPeer;
  /** Shared with the server of this node. */
  readonly registry: PeerRegistry;
  readonly rng: Rng;
  /** Default: RPC_DEFAULTS. */
  readonly config?: RpcConfig;
  /** Default: none, so all connections are plain. */
  readonly security?: NodeSecurity | undefined;
  readonly logger?: Logger;
  /** Called each time that nobody listens at a member's address. */
  readonly down?: (key: MemberKey) => void;
}

/** State of the link to a peer, for status reports. */
export interface PeerLinkStatus {
  readonly state: LinkState;
  /** Milliseconds since anything was received from the peer; undefined if never. */
  readonly lastContactMs: number | undefined;
  /** Why the peer refuses this node, if it does. */
  readonly refusal: string | undefined;
  /** Number of messages dropped because the queue was full or the peer was away. */
  readonly dropped: number;
}

/** Raft's {@link PeerTransport} over gRPC. */
export class GrpcPeerTransport implements PeerTransport {
  readonly #context: LinkContext;
  readonly #links: Map<MemberKey, PeerLink> = new Map();
  readonly #snapshots: Map<MemberKey, SnapshotSending> = new Map();
  readonly #suggestions: Map<MemberKey, readonly string[]> = new Map();
  /** Timers that end the links to former members. */
  readonly #leaving: Map<MemberKey, NodeJS.Timeout> = new Map();
  readonly #stopFollowing: (() => void) | undefined;
  #isClosed: boolean = false;

  constructor(options: GrpcPeerTransportOptions) {
    const { self, registry, rng, security, config = RPC_DEFAULTS, logger = silentLogger } = options;
    const [{ reach }, { down }] = [registry, options];
    this.#context = { self, registry, reach, rng, config, logger, security, down };
    this.#stopFollowing = security?.onChange(() => {
      for (const link of this.#links.values()) link.authenticateAgain();
    });
    registry.observe((key, restarted) => this.#called(key, restarted));
  }

  /** Sets the members of the current configuration, which may include this node. */
  setPeers(members: readonly Member[]): void {
    if (this.#isClosed) return;
    const { registry, self } = this.#context;
    const keys = new Set(members.map(({ key }) => key));
    registry.setMembers(members);
    for (const [key, link] of this.#links) if (!keys.has(key)) this.#takeLeave(key, link);
    for (const key of keys) {
      const addresses = this.#addressesOf(key);
      if (key !== self.member.key && addresses.length > 0) {
        this.#linkTo(key)?.setAddresses(addresses);
      }
    }
  }

  /**
   * T21: suggests an address for a member. While the member can't be reached, this address is tried
   * in turn with the others. The handshake proves which node answers there.
   */
  suggest(key: MemberKey, address: string): void {
    const link = this.#links.get(key);
    const isMember = this.#context.registry.configuredAddressOf(key) !== undefined;
    if (link === undefined || link.state === "open" || !isMember) return;
    if (this.#addressesOf(key).includes(address)) return;
    const others = this.#suggestions.get(key) ?? [];
    this.#suggestions.set(key, [address, ...others].slice(0, SUGGESTIONS_MAX));
    link.setAddresses(this.#addressesOf(key));
  }

  send(message: Message): void {
    const link = this.#links.get(message.to) ?? this.#openLearned(message.to);
    link?.send(message);
  }

  takesAnnouncements(key: MemberKey): boolean {
    return this.#links.get(key)?.state === "open";
  }

  sendSnapshot(
    header: SnapshotHeader,
    source: SnapshotSource,
    done: (outcome: SnapshotOutcome) => void,
  ): void {
    const key = header.to;
    const addresses = this.#addressesOf(key);
    const address = this.#links.get(key)?.address ?? addresses[0];
    if (this.#isClosed || address === undefined || this.#snapshots.has(key)) {
      source.close();
      setImmediate(() => done("failed"));
      return;
    }
    const sending = startSnapshotSending(address, header, source, this.#context, (outcome) => {
      this.#snapshots.delete(key);
      done(outcome);
    });
    this.#snapshots.set(key, sending);
  }

  /** Undefined for keys that are not peers. */
  peerStatus(key: MemberKey): PeerLinkStatus | undefined {
    const link = this.#links.get(key);
    if (link === undefined) return undefined;
    const { state, refusal, dropped } = link;
    return { state, refusal, dropped, lastContactMs: this.lastContactMs(key) };
  }

  /** Of Raft's messages to and from each peer. Snapshots are not among them. */
  traffic(): readonly (Readonly<Record<"dropped" | "sentBytes" | "receivedBytes", number>> & {
    readonly key: MemberKey;
  })[] {
    return [...this.#links.values()].map(({ dropped, key, sentBytes }) => {
      return { key, dropped, sentBytes, receivedBytes: this.#context.registry.receivedBytes(key) };
    });
  }

  /** Milliseconds since anything was received from the peer; undefined if never. */
  lastContactMs(key: MemberKey): number | undefined {
    return this.#context.registry.lastContactMs(key);
  }

  /**
   * The peer's address according to the latest handshake: the one at which this node reached it, or
   * the one that the peer reported. Undefined if there was no handshake.
   */
  addressOf(key: MemberKey): string | undefined {
    return this.#context.registry.addressOf(key);
  }

  /**
   * Milliseconds since a stream to the peer was last open or anything last arrived from it,
   * whichever is later. 0 while a stream is open, and for keys that are not peers. Every member
   * knows this, not only the leader.
   */
  silentMs(key: MemberKey): number {
    const link = this.#links.get(key);
    if (link === undefined) return 0;
    return Math.min(link.awayMs, this.lastContactMs(key) ?? Number.POSITIVE_INFINITY);
  }

  /** Ends all streams and snapshots at once. Snapshots end as `failed`. */
  close(): void {
    this.#isClosed = true;
    this.#stopFollowing?.();
    this.#context.registry.observe(undefined);
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    this.#context.reach.stopProbes();
    for (const timer of this.#leaving.values()) clearTimeout(timer);
    for (const sending of this.#snapshots.values()) sending.cancel();
  }

  /**
   * All known addresses of a peer, in the order in which to try them: the one from the latest
   * handshake, the configured one, then suggested ones.
   */
  #addressesOf(key: MemberKey): string[] {
    const { registry } = this.#context;
    const learned = registry.addressOf(key);
    const configured = registry.configuredAddressOf(key);
    const addresses = [learned, configured, ...(this.#suggestions.get(key) ?? [])];
    const known = addresses.filter((address) => address !== undefined);
    return [...new Set(known.filter((address) => address !== ""))];
  }

  /**
   * Closes the link to a former member. An open link is closed with a delay, because a leader that
   * is removing itself still needs replies.
   */
  #takeLeave(key: MemberKey, link: PeerLink): void {
    const { config, registry } = this.#context;
    const end = (): void => {
      this.#leaving.delete(key);
      if (this.#links.get(key) !== link || registry.configuredAddressOf(key) !== undefined) return;
      link.close();
      this.#links.delete(key);
      this.#suggestions.delete(key);
    };
    if (link.state === "waiting") end();
    else if (!this.#leaving.has(key)) {
      this.#leaving.set(key, setTimeout(end, config.leaveTakingMs).unref());
    }
  }

  #called(key: MemberKey, restarted: boolean): void {
    const link = this.#links.get(key);
    if (link === undefined) return;
    link.setAddresses(this.#addressesOf(key));
    if (restarted) link.reconnect();
  }

  /**
   * Opens a link to a member that the local configuration does not contain yet. For a node with
   * an empty log, that includes the leader. The address is known, because such a member has
   * already connected to this node.
   */
  #openLearned(key: MemberKey): PeerLink | undefined {
    const addresses = this.#addressesOf(key);
    if (this.#isClosed || addresses.length === 0) return undefined;
    const link = this.#linkTo(key);
    link?.setAddresses(addresses);
    return link;
  }

  #linkTo(key: MemberKey): PeerLink | undefined {
    const known = this.#links.get(key);
    if (known !== undefined) return known;
    if (this.#links.size >= 2 * MEMBERS_MAX) return undefined;
    const link = new PeerLink(key, this.#context);
    this.#links.set(key, link);
    return link;
  }
}
