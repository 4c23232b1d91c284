/** What the phases of lasting faults need from a simulation. Those of Raft and of whole nodes provide it. */
import type { MemberKey, RaftDriver } from "@caucus/raft";
import type { SimulatedDisk } from "../../kernel/disk.ts";
import type { Network } from "../../kernel/network.ts";
import type { World } from "../../kernel/world.ts";
import type { ObservedNode, RaftChecker } from "../checkers/raft-checker.ts";
import type { RaftSwarmOptions } from "../raft-options.ts";

/**
 * In election timeouts. A machine that flaps leaves and returns twice in that time, and the steady holder's lease is
 * shorter.
 */
const STEADY_TIMEOUTS = 8;

export interface LastingNode extends ObservedNode {
  readonly driver: RaftDriver;
  enter(event: () => void): void;
}

export interface LastingMachine {
  readonly label: number;
  readonly key: MemberKey;
  readonly disk: SimulatedDisk;
  readonly state: "down" | "up" | "refused" | "gone";
  readonly node: LastingNode | undefined;
  stalledUntilMs: number;
  crash(): void;
  start(): void;
}

/** Asks through this member, and calls `answered` if that succeeds within `timeoutMs`. */
export type Request = (machine: LastingMachine, timeoutMs: number, answered: () => void) => void;

export type LastingCounterName =
  | `lasting fault: ${LastingFault}`
  | `majority is ${Degradation}`
  | "lasting fault at the leader"
  | "majority serves alone"
  | "majority lost to a change of voters"
  | "reads beside a degraded majority"
  | "reads stall by the exception";

/** A member with one of these answers heartbeats, but stores nothing. */
export const DEGRADATIONS = ["hung", "full", "behind", "snapshot"] as const;
export type Degradation = (typeof DEGRADATIONS)[number];

/** A member with one of these does not answer, or only at times. */
export const FAILURES = ["dead", "frozen", "flapping", "deaf", "mute"] as const;
export type LastingFault = Degradation | (typeof FAILURES)[number];

export interface LastingWorld extends World {
  readonly counters: { add(name: LastingCounterName): void };
  readonly machines: readonly LastingMachine[];
  /** A machine that is deaf or mute is so on all of these. */
  readonly networks: readonly Network[];
  /** Also the time after which a disk counts as hanging. */
  readonly electionTimeoutMs: number;
  /** A request that takes longer counts as failed. */
  readonly answerMs: number;
  /** For so long, all requests must succeed. */
  readonly steadyMs: number;
  /** By then, the majority must have served steadily. */
  readonly limitMs: number;
  readonly write: Request;
  /** The requests that need no entry, by name. */
  readonly reads: Readonly<Record<string, Request>>;
  /** The voters of every configuration that is in force somewhere, or may still come into force, if known. */
  voterSets(): readonly (readonly MemberKey[])[] | undefined;
  /** Whether a member with this key can still serve. */
  isIntact(key: MemberKey): boolean;
  /** Undefined if this world has no full disks. */
  readonly setFull: ((machine: LastingMachine, isFull: boolean) => void) | undefined;
  /** The simulation repairs no machine of this set. */
  readonly leftAlone: Set<number>;
  observe(checker: RaftChecker): void;
  /** Is told the members that clients use from now on. */
  serveThrough?(machines: readonly LastingMachine[]): void;
}

/** Each number is a virtual time in ms that the simulation runs for before the phase goes on. */
export type Phase<Result = void> = Generator<number, Result, undefined>;

/** The times of the phases, for a run with these options. */
export function lastingTimes({
  disk,
  network,
  raft: { electionTimeoutMs },
}: Pick<RaftSwarmOptions, "disk" | "network" | "raft">): Pick<
  LastingWorld,
  "electionTimeoutMs" | "answerMs" | "steadyMs"
> {
  return {
    electionTimeoutMs,
    answerMs: 3 * electionTimeoutMs + 4 * Math.ceil(disk.syncMsMax + network.delayMsMax),
    steadyMs: STEADY_TIMEOUTS * electionTimeoutMs,
  };
}

/** Makes each request through each machine at once. Describes one that has failed, if any has. */
export function* askAll(
  { answerMs, electionTimeoutMs, scheduler }: LastingWorld,
  requests: Readonly<Record<string, Request>>,
  machines: readonly LastingMachine[],
): Phase<string | undefined> {
  const endMs = scheduler.nowMs + answerMs;
  const open = new Set<string>();
  for (const machine of machines) {
    for (const [name, request] of Object.entries(requests)) {
      const failure = `node ${machine.label} answers no ${name}`;
      open.add(failure);
      request(machine, answerMs, () => open.delete(failure));
    }
  }
  do yield electionTimeoutMs / 2;
  while (open.size > 0 && scheduler.nowMs < endMs);
  return [...open][0];
}
