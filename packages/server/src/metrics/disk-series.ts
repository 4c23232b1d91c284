import { DISK_STATES, type DiskReading, type NodeMetrics } from "@caucus/node";
import { Registry } from "prom-client";
import { Series } from "./series.ts";

type State = DiskReading["state"] | "unwritable";

const STATES: readonly State[] = [...DISK_STATES, "unwritable"];

function declareDiskState(registry: Registry, read: () => State): void {
  const help = "1 for the state that the disk of the data directory is in; 0 for the others.";
  new Series(registry, "caucus_disk").gaugeBy("state", help, "state", () =>
    STATES.map((state) => [state, state === read() ? 1 : 0]),
  );
}

/** Declares the metrics of the room on the disk. Without a disk, the amounts are NaN. */
export function declareDiskSeries(registry: Registry, metrics: NodeMetrics): void {
  const series = new Series(registry, "caucus_disk");
  const amount = (name: string, help: string, read: (disk: DiskReading) => number): void =>
    series.gauge(name, help, () => {
      const { disk } = metrics.counts();
      return disk === undefined ? Number.NaN : read(disk);
    });
  declareDiskState(registry, () => metrics.counts().disk?.state ?? "ok");
  amount("size_bytes", "Size of the file system.", (disk) => disk.sizeBytes);
  amount("free_bytes", "Room for the database, without the reserve.", (disk) => disk.free.bytes);
  amount("free_inodes", "Files that can still be created.", (disk) => disk.free.inodes);
  amount("reserve_bytes", "Allocated blocks of the reserve.", (disk) => disk.reserveBytes);
  amount("reserve_target_bytes", "Size of a whole reserve.", (disk) => disk.reserveTargetBytes);
  series.gauge("refusing_writes", "1 on a leader that refuses puts, because disks are full.", () =>
    metrics.counts().isRefusingPuts ? 1 : 0,
  );
  series.counter(
    "refused_writes_total",
    "Writes that this node has refused, because disks were full.",
    () => metrics.counts().putsRefused,
  );
}

/** All metrics of a member that its disk has stopped, in the text format of Prometheus. */
export function standbyMetrics(): Promise<string> {
  const registry = new Registry();
  declareDiskState(registry, () => "unwritable");
  return registry.metrics();
}
