import type { Logger } from "@caucus/base";
import type { ExitError } from "@caucus/cli-base";
import type { EtcdOptions } from "@caucus/etcd";
import type { HttpServerOptions } from "@caucus/http";
import type { HttpLimits } from "@caucus/http/defaults";
import type { Formation, GossipOptions, NodeOptions } from "@caucus/node";
import type { JwtOptions } from "@caucus/security";
import type { AuditSettings } from "./audit-schema.ts";
import type { BackupSettings } from "./backup-schema.ts";
import type { DnsSettings } from "./dns-schema.ts";
import type { NodeFlags } from "./node-schema.ts";
import type { RegistrySettings } from "./registry-schema.ts";
import type { Addresses } from "./resolve-addresses.ts";

/** The settings of the node's HTTP server. */
export type HttpSettings = HttpLimits &
  Omit<
    HttpServerOptions,
    | "service"
    | "gossip"
    | "registry"
    | "grpc"
    | "logger"
    | "listenOption"
    | "warnings"
    | keyof HttpLimits
  >;

/** Everything that a node without Raft needs to start, resolved from its flags. */
export interface AgentSettings {
  /** The options as they were given. One that needs no resolving is read from here. */
  readonly flags: NodeFlags;
  readonly addresses: Addresses;
  readonly version: string;
  /** With `--no-gossip`, an agent takes only its name and its seeds from this. */
  readonly gossip: GossipOptions;
  readonly http: HttpSettings;
  /** Undefined unless the node answers DNS. */
  readonly dns?: DnsSettings | undefined;
  /** Undefined: the node takes no part in the service registry. */
  readonly registry?: RegistrySettings | undefined;
}

/** Everything that one member needs to start, resolved from its flags. */
export interface MemberSettings extends Omit<AgentSettings, "version"> {
  /** The options of the node itself, except those that are added when it starts. */
  readonly node: Omit<NodeOptions, "gossip" | "logger" | "tableFiles">;
  /** Undefined unless the member serves the etcd API. */
  readonly etcd?: EtcdOptions | undefined;
  readonly jwt: JwtOptions | undefined;
  readonly audit: AuditSettings | undefined;
  readonly backup: BackupSettings | undefined;
}

/** How far a starting member has got. */
export interface StartProgress {
  /** Whether the data directory already belonged to a cluster when it was opened. */
  readonly isRestart: boolean;
  readonly formation: Formation;
  readonly hasCluster: boolean;
  /** Whether the member knows a leader and at least one committed entry. */
  readonly hasCommitted: boolean;
}

/** A member, or a node without Raft, that is listening. */
export interface RunningMember {
  /** Resolves when the member can't continue: its storage failed, or the cluster refuses it. */
  readonly failed: Promise<ExitError>;
  /** The storage engine in use. A node without Raft has none. */
  readonly storage?: string | undefined;
  /** Undefined for a node without Raft. */
  readonly progress: (() => StartProgress) | undefined;
  /**
   * Transfers leadership if the node is the leader, answers pending requests, and closes
   * everything.
   */
  stop(): Promise<void>;
}

/** Starts a node without Raft with its HTTP server; rejects like {@link StartMember}. */
export type StartAgent = (settings: AgentSettings, logger: Logger) => Promise<RunningMember>;

/** Starts a member with its HTTP server; rejects with CaucusError or a system error. */
export type StartMember = (settings: MemberSettings, logger: Logger) => Promise<RunningMember>;
