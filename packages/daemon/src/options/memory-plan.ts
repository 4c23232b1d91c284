import v8 from "node:v8";
import {
  CaucusError,
  extraCacheBytes,
  FULL_MEMORY_MB,
  MEMORY_MB_MIN,
  type MemorySizes,
  memorySizes,
} from "@caucus/base";
import type { Sources } from "@caucus/cli-base";
import { cgroupLimitMb } from "../machine/cgroup-limit.ts";
import type { NodeFlags } from "./node-schema.ts";

interface MemoryPlan {
  readonly sizes: MemorySizes;
  /** The options whose defaults follow from the sum, which is undefined without the option and without a limit. */
  readonly scaled: Pick<NodeFlags, "memoryMb" | Scaled>;
  readonly warning: string | undefined;
}

type Scaled = "uncommittedBytesMax" | "watchesMax" | "connectionsMax";
type MemoryFlags = Pick<NodeFlags, "id" | "memoryMb" | "bodyLimitBytes" | Scaled>;

/** @throws CaucusError `invalid_argument` if the given sum is too small */
export function planMemory(flags: MemoryFlags, sources: Sources): MemoryPlan {
  const { id, memoryMb } = flags;
  const [node, leastMb] =
    id === undefined ? ["an agent", MEMORY_MB_MIN.agent] : ["a member", MEMORY_MB_MIN.member];
  if (memoryMb !== undefined && memoryMb < leastMb) {
    throw new CaucusError(
      "invalid_argument",
      `--memory-mb must be at least ${leastMb} for ${node}, not ${memoryMb}`,
    );
  }
  const limitMb = cgroupLimitMb();
  const wantedMb = Math.min(memoryMb ?? limitMb ?? Infinity, FULL_MEMORY_MB);
  // Node.js gives its heap half of what it takes for the limit, and only a flag at its start changes that.
  const heapMb = Math.floor(v8.getHeapStatistics().heap_size_limit / 1_000_000);
  const takenMb = process.constrainedMemory() / 1_000_000 || Infinity;
  const isHeapShort = takenMb < Math.min(limitMb ?? Infinity, wantedMb) && 2 * heapMb < wantedMb;
  const usableMb = isHeapShort ? 2 * heapMb : limitMb;
  const sumMb = memoryMb ?? (usableMb && Math.max(usableMb, leastMb));
  // The limit of a cgroup says what the process may take, not that it should.
  const sizes = { ...memorySizes(sumMb), extraCache: extraCacheBytes(memoryMb ?? 0) };
  const isGiven = (field: keyof MemoryFlags): boolean =>
    (sources[field]?.kind ?? "default") !== "default";
  if (isGiven("bodyLimitBytes")) sizes.requests = 4 * flags.bodyLimitBytes;
  if (isGiven("uncommittedBytesMax")) sizes.uncommitted = flags.uncommittedBytesMax;
  const wanted = memoryMb === undefined ? `${node} needs` : "--memory-mb is";
  const ofHeap = `Node.js has limited its heap to ${heapMb} MB, after the soft limit of the cgroup; for this node to use its memory, set NODE_OPTIONS=--max-old-space-size=${Math.ceil(wantedMb / 2)}`;
  const warning =
    (sumMb ?? 0) > (limitMb ?? Infinity)
      ? `this process is limited to ${limitMb} MB of memory, but ${wanted} ${sumMb}; the system may kill it under load, so raise the limit`
      : undefined;
  const part = (field: Scaled, fullAtMb: number): number =>
    Math.floor(flags[field] * (isGiven(field) ? 1 : Math.min(1, (sumMb ?? Infinity) / fullAtMb)));
  const scaled = {
    memoryMb: sumMb,
    uncommittedBytesMax: sizes.uncommitted,
    watchesMax: part("watchesMax", FULL_MEMORY_MB),
    // An agent has one port, and no storage beside it.
    connectionsMax: part("connectionsMax", id === undefined ? 2 * leastMb : FULL_MEMORY_MB),
  };
  return { sizes, scaled, warning: warning ?? (isHeapShort ? ofHeap : undefined) };
}
