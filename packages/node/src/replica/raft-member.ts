import type { CommandResult, PointReader, StateChange } from "@caucus/kv";
import {
  type ClusterId,
  type Configuration,
  type LogIndex,
  type LogState,
  type LogStore,
  type Member,
  type MemberKey,
  memberOf,
  type RaftConfig,
  RaftDriver,
  type RaftDriverConfig,
  type RaftStatus,
  type Term,
} from "@caucus/raft";
import type { Alarm } from "../runtime/alarm.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { NodeTransport } from "../runtime/node-rpc.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { AppliedResults } from "./applied-results.ts";
import { KvStateMachine } from "./kv-state-machine.ts";
import type { Route } from "./leader-routing.ts";
import { HANGING_DISK_MS } from "./node-status.ts";
import { UnappliedEntries } from "./unapplied-entries.ts";

/** N160: a millisecond or two. On a busy node, the driver makes several such calls in a turn. */
const TURN_WORK_BYTES: number = 64 * 1024;

/** N330: a write whose result is no longer kept gets it from the leader, one round trip later. */
const KEPT_RESULTS = { max: 4 * 1024 * 1024, weigh: heldBytes };

export interface RaftMemberParts
  extends Pick<NodeContext, "identity" | "logger" | "self" | "state" | "stateLevel"> {
  readonly cluster: ClusterId;
  readonly logStore: LogStore;
  readonly logState: LogState;
  readonly raftConfig: RaftConfig;
  readonly driverConfig: RaftDriverConfig;
  readonly transport: NodeTransport;
  readonly runtime: Pick<Runtime, "clock" | "repeat" | "rng" | "scheduler">;
  readonly alarm: Pick<Alarm, "tickBy">;
  readonly changed: () => void;
  readonly applied: (index: LogIndex) => void;
  /** Asked before each batch of entries changes the state. */
  readonly mayWrite: (next: PointReader) => boolean;
  /** Asked before a batch compacts the history. */
  readonly mayCompact: (revision: number) => boolean;
  /** Called with at least the changes of leases, except when a snapshot replaces the state. */
  readonly written: (changes: Iterable<StateChange>) => void;
  readonly registryWritten: () => void;
  readonly committed: (latencyMs: number) => void;
  readonly transferring: () => void;
  readonly poisoned: (error: Error) => void;
}

/** The Raft side of a node that belongs to a cluster. */
export class RaftMember {
  readonly cluster: ClusterId;
  readonly driver: RaftDriver<CommandResult>;
  readonly unapplied: UnappliedEntries;
  readonly results: AppliedResults<CommandResult>;
  readonly electionTimeoutMs: number;
  readonly #self: Member;
  readonly #transport: NodeTransport;

  /** @throws DecodeError when the stored state can't be read */
  constructor(parts: RaftMemberParts) {
    const { applied, changed, cluster, committed, logState, logStore, poisoned, self } = parts;
    const { clock, repeat, rng, scheduler } = parts.runtime;
    this.cluster = cluster;
    this.electionTimeoutMs = parts.raftConfig.electionTimeoutMs;
    this.#self = self;
    this.#transport = parts.transport;
    this.driver = new RaftDriver({
      self: self.key,
      cluster,
      startCounter: parts.identity.current.startCounter,
      raftConfig: parts.raftConfig,
      driverConfig: parts.driverConfig,
      canShareBytes: true,
      logStore,
      logState,
      stateMachine: new KvStateMachine(parts.state, {
        knownLevel: parts.stateLevel,
        turnWorkBytes: TURN_WORK_BYTES,
        onUnknownLevel: (error) => {
          this.driver.stop();
          poisoned(error);
        },
        mayWrite: parts.mayWrite,
        mayCompact: parts.mayCompact,
        onLeasesWritten: parts.written,
        onRegistryWritten: parts.registryWritten,
      }),
      transport: parts.transport,
      rng,
      schedule: (turn) => scheduler.at("log", turn),
      scheduleAfter(delayMs, turn) {
        const cancel = repeat(delayMs, () => {
          cancel();
          turn();
        });
      },
      tickBy: parts.alarm.tickBy,
      nowMs: () => clock.monotonicMs(),
      observer: {
        result: (index, term, result) => this.results.record(index, term, result),
        applied: (index) => {
          applied(index);
          this.results.advance(index);
        },
        changed,
        committed,
        transferring: parts.transferring,
        poisoned,
      },
      logger: parts.logger,
    });
    this.unapplied = new UnappliedEntries(parts.state, this.driver);
    this.results = new AppliedResults<CommandResult>(this.driver.view().appliedIndex, KEPT_RESULTS);
  }

  /**
   * R50: the index that stands in for a round of heartbeats, when the leader serves a request of
   * that member. Undefined if it takes the round, also because `unapplied` has not got so far.
   */
  boundFor({ key, term }: { readonly key: MemberKey; readonly term: Term }): LogIndex | undefined {
    const bound = this.driver.boundFor(key, term);
    return bound !== undefined && this.unapplied.reaches(bound) ? bound : undefined;
  }

  status(): RaftStatus {
    return this.driver.status();
  }

  /**
   * Whether a disk write has been pending for so long that the disk is reported as hanging (N38).
   */
  isDiskHanging(): boolean {
    return this.driver.view().diskWaitMs >= HANGING_DISK_MS;
  }

  configuration(): Configuration {
    return this.driver.view().configuration.configuration;
  }

  /**
   * The current leader; undefined if none is known, or if the local configuration does not contain
   * its key yet.
   */
  leader(): Member | undefined {
    const { leader } = this.driver.view();
    const member = leader === undefined ? undefined : memberOf(this.configuration(), leader);
    return member === undefined ? undefined : { ...member, rpcAddress: this.addressOf(member) };
  }

  /**
   * The address of a member. If the member has moved, its new address is known here before the
   * configuration changes.
   */
  addressOf({ key, rpcAddress }: Member): string {
    return this.#transport.addressOf(key) ?? rpcAddress;
  }

  route(): Route {
    if (this.driver.view().role === "leader") return { kind: "self" };
    const leader = this.leader();
    if (leader === undefined || leader.key === this.#self.key) return { kind: "none" };
    return { kind: "other", leader };
  }

  /** Whether the local configuration lists this node with its current addresses. */
  isRecorded(): boolean {
    const self = this.#self;
    const recorded = memberOf(this.configuration(), self.key);
    return recorded?.rpcAddress === self.rpcAddress && recorded.apiAddress === self.apiAddress;
  }
}

/** About how much memory a result takes. */
function heldBytes(value: unknown): number {
  if (value instanceof Uint8Array) return 64 + value.length;
  let bytes = 16;
  if (typeof value === "object" && value !== null)
    for (const part of Object.values(value)) bytes += heldBytes(part);
  return bytes;
}
