/** The one table that divides the memory of a process. docs/reference/memory-sizes.md is generated from it. */

const MIB = 1_024 * 1_024;

/** With this sum, in MB, every part has its full size. */
export const FULL_MEMORY_MB = 2_048;

/** The least sums, in MB. A node at rest takes far less, but not beside heavy reads. */
export const MEMORY_MB_MIN = { member: 512, agent: 320 } as const;

/** What one reader thread counts for: its heap, and the buffers that it has not freed yet. */
export const READER_BYTES: number = 48 * MIB;

/** The young generation of a reader thread. A page's objects fit, and its buffers are freed soon. */
export const READER_YOUNG_GENERATION_MB = 12;

/** The least and the full size of each part, in MiB. None of them may change the result of a command. */
const PARTS = {
  // V8 would let it grow to 64.
  youngGeneration: [32, 32],
  // The main thread could not send what more than four would read.
  readers: [48, 192],
  blockCache: [8, 32],
  // RocksDB's files are an eighth of this size, and all of them stay open.
  memtables: [32, 64],
  logEntries: [2, 8],
  readCache: [8, 32],
  sparseRanges: [4, 16],
  eventIndex: [16, 64],
  eventCache: [8, 32],
  pages: [16, 128],
  cachedAnswers: [2, 16],
  requests: [10, 40],
  answers: [16, 64],
  events: [16, 64],
  // Views have as much again: 224 for one client.
  lists: [16, 32],
  gathered: [32, 128],
  // Only an agent uses it, in place of the parts for storage and Raft: 201 downloads for one client.
  forwarded: [144, 512],
  anonymous: [4, 8],
  anonymousLists: [8, 8],
  // It holds what `requests` admits, so that a node's own clients wait there and are not refused here.
  writeQueue: [16, 64],
  uncommitted: [16, 64],
  // Two of the largest messages between members.
  arriving: [32, 64],
  backlog: [32, 128],
} as const;

export type MemoryPart = keyof typeof PARTS;

/** In bytes. `sum` is 0 if there is none. `extraCache` is added to the block cache of the state. */
export type MemorySizes = Readonly<Record<MemoryPart | "sum" | "extraCache", number>>;

/** The binding of RocksDB takes a cache of less than 4 GiB. */
const EXTRA_CACHE_BYTES_MAX: number = 4_000 * MIB;

/** Half of what a sum has beyond the full sizes. The other half is left for the system's file cache. */
export function extraCacheBytes(sumMb: number): number {
  return Math.min(EXTRA_CACHE_BYTES_MAX, Math.max(0, sumMb - FULL_MEMORY_MB) * 500_000);
}

/** Each part gets the same fraction of its full size, in whole MiB, but no less than its least. */
export function memorySizes(sumMb?: number): MemorySizes {
  const fraction = Math.min(1, (sumMb ?? FULL_MEMORY_MB) / FULL_MEMORY_MB);
  const parts = Object.entries(PARTS).map(([part, [least, full]]) => [
    part,
    // A small member needs its memory for the least sizes of the other parts.
    Math.max(least, Math.floor(full * fraction ** (part === "pages" ? 1.5 : 1))) * MIB,
  ]);
  return Object.fromEntries([["sum", (sumMb ?? 0) * 1_000_000], ["extraCache", 0], ...parts]);
}

/** The sizes in force. They belong to the process, as its memory does. Don't copy one when a module loads. */
export const MEMORY: MemorySizes = memorySizes();

/** Call this before a node starts, and in each thread that reads for it. */
export function setMemory(sizes: MemorySizes): void {
  Object.assign(MEMORY, sizes);
}
