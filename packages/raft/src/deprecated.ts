/** Keeps programs of Caucus 0.1.0 working, which had one configuration for the core and the driver. */
import { OptionProblems, pickDeclared } from "@caucus/base";
import {
  RAFT_DEFAULTS as CORE_DEFAULTS,
  RAFT_OPTIONS,
  type RaftConfig,
  type RaftOptions,
  resolveRaftConfig as resolveCoreConfig,
} from "./core/raft-config.ts";
import type { RaftDriverParts } from "./driver/driver-config.ts";
import {
  RAFT_DRIVER_DEFAULTS,
  RAFT_DRIVER_OPTIONS,
  type RaftDriverConfig,
  type RaftDriverOptions,
  resolveRaftDriverConfig,
} from "./driver/driver-config.ts";
import type { StateMachine } from "./driver/ports.ts";

/** The defaults of the core. Those of the driver are deprecated here: use `RAFT_DRIVER_DEFAULTS`. */
export const RAFT_DEFAULTS: RaftConfig & RaftDriverConfig = {
  ...CORE_DEFAULTS,
  ...RAFT_DRIVER_DEFAULTS,
};

/**
 * Fills in defaults. Options of the driver are deprecated here: use `resolveRaftDriverConfig`.
 * @throws CaucusError `invalid_argument`, unless `problems` is given to collect them
 */
export function resolveRaftConfig(
  options: RaftOptions & RaftDriverOptions,
  problems?: OptionProblems,
): RaftConfig & RaftDriverConfig {
  const found = problems ?? new OptionProblems();
  const ofCore = Object.entries(options).filter(([name]) => !(name in RAFT_DRIVER_OPTIONS));
  const core = resolveCoreConfig(Object.fromEntries(ofCore), found);
  const driver = resolveRaftDriverConfig(pickDeclared(RAFT_DRIVER_OPTIONS, options), found);
  if (problems === undefined) found.refuse();
  return { ...core, ...driver };
}

/** @deprecated Use `RaftDriverParts`, with `raftConfig`, `driverConfig` and `canRead`. */
export interface OldDriverParts<Result>
  extends Omit<RaftDriverParts<Result>, "raftConfig" | "driverConfig" | "stateMachine"> {
  readonly config: RaftOptions & RaftDriverOptions;
  readonly stateMachine: Omit<StateMachine<Result>, "canRead">;
}

export function currentParts<Result>(
  parts: RaftDriverParts<Result> | OldDriverParts<Result>,
): RaftDriverParts<Result> {
  if (!("config" in parts) || "raftConfig" in parts) return parts as RaftDriverParts<Result>;
  const { config: options, stateMachine: old, ...same } = parts;
  const config = resolveRaftConfig(options);
  const stateMachine: StateMachine<Result> = {
    opened: old.opened,
    canRead: (data) => (old as Partial<StateMachine>).canRead?.(data) ?? true,
    apply: (entries) => old.apply(entries),
    durableIndex: () => old.durableIndex(),
    openSnapshot: () => old.openSnapshot(),
    receiveSnapshot: (meta) => old.receiveSnapshot(meta),
    installed: (meta) => old.installed(meta),
  };
  return {
    ...same,
    raftConfig: pickDeclared(RAFT_OPTIONS, config),
    driverConfig: config,
    stateMachine,
  };
}
