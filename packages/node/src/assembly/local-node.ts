import { CaucusError } from "@caucus/base";
import type { ClusterId } from "@caucus/raft";
import { ReceiptBook } from "@caucus/rpc";
import { forgetfulAdvice, type OpenedStorage } from "@caucus/storage";
import { BootstrapPromises } from "../membership/bootstrap/promises.ts";
import { ClusterShutdown } from "../membership/split-brain/cluster-shutdown.ts";
import { EndedClusters } from "../membership/split-brain/ended-clusters.ts";
import { FormerMembers } from "../membership/split-brain/former-members.ts";
import { Alarm } from "../runtime/alarm.ts";
import { Deadlines } from "../runtime/deadlines.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { Readers } from "../runtime/readers.ts";
import { Rests } from "../runtime/rests.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { StallMonitor } from "../runtime/stall-monitor.ts";
import { Lifecycle } from "./lifecycle.ts";
import type { NodeConfig } from "./node-options.ts";

/** The first phase of a node: its storage, and all else that needs no other node. */
export interface LocalNode extends Omit<NodeContext, "calls" | "releases"> {
  readonly config: NodeConfig;
  readonly storage: OpenedStorage;
  readonly runtime: Runtime;
  readonly alarm: Alarm;
  readonly rests: Rests;
  readonly lifecycle: Lifecycle;
  readonly former: FormerMembers;
  readonly ended: EndedClusters;
  readonly promises: BootstrapPromises;
  readonly receipts: ReceiptBook;
  readonly shutdown: ClusterShutdown;
}

/** `adopted` is called once the node durably belongs to a cluster. */
export function openLocalNode(
  config: NodeConfig,
  storage: OpenedStorage,
  runtime: Runtime,
  adopted: (cluster: ClusterId) => void,
): LocalNode {
  const { identity, stateStore: state } = storage;
  const { label, memberKey: key, receipts, startCounter } = identity.current;
  const { apiAddress, dataDirectory, logger, rpcAddress, stateLevel } = config;
  const { clock, scheduler: slices } = runtime;
  const self = { key, label, rpcAddress, apiAddress };
  const alarm = new Alarm(runtime);
  const deadlines = new Deadlines(clock.monotonicMs(), alarm.tickBy);
  const lifecycle = new Lifecycle({ clock, deadlines, logger });
  const { signal, sleep } = lifecycle;
  const context = { self, clock, logger, identity, state, stateLevel, deadlines, signal, sleep };
  const rests = new Rests(context);
  if (storage.readers !== undefined)
    storage.readers.onFailure = (cause) => logger.error("a reader thread has failed", { cause });
  const isEnding = (): boolean => lifecycle.whyEnding() !== undefined;
  return {
    ...context,
    config,
    heldLevel: config.heldLevel,
    storage,
    runtime,
    placement: config.placement,
    alarm,
    rests,
    rest: rests.rest,
    lifecycle,
    stalls: new StallMonitor(clock, alarm),
    slices,
    readers: new Readers(slices, storage.readers),
    former: new FormerMembers(identity),
    ended: new EndedClusters(identity),
    promises: new BootstrapPromises({
      ...context,
      adopted,
      objection: config.objectionToNewCluster,
      dataDirectory: config.storage === "memory" ? undefined : dataDirectory,
    }),
    receipts: new ReceiptBook({
      self: key,
      startCounter,
      table: receipts,
      save: (table) => identity.setReceipts(table),
      outdated: () => refuseOldCopy(lifecycle, dataDirectory),
    }),
    shutdown: new ClusterShutdown({ ...context, storage, dataDirectory, isEnding }),
  };
}

/**
 * N23: other members have seen a later state of this data directory. This old copy must not take
 * part in the cluster.
 */
function refuseOldCopy(lifecycle: Lifecycle, dataDirectory = "DIR"): void {
  if (lifecycle.refusal !== undefined) return;
  lifecycle.active?.raft.driver.stop();
  const cause = "the data directory is an old copy: other members have seen a newer state of it";
  const message = `${cause}. ${forgetfulAdvice(dataDirectory)}`;
  lifecycle.giveUp(new CaucusError("conflict", message, { reason: "refused_by_cluster" }));
}
