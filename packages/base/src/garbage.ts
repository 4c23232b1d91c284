/** Collections that V8 would start too late. Each thread has a heap of its own, and so calls these itself. */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** V8 would wait for 64 MB and more, since buffers take hardly any room in its young generation. */
const NEW_BUFFER_BYTES_MAX = 8_000_000;

interface Collection {
  readonly type: "major" | "minor";
  readonly flavor?: "last-resort";
}

let gc: ((collection: Collection) => void) | undefined;
/** The least that buffers have held since the young generation was collected. */
let keptBytes = 0;

export function collectGarbage(collection: Collection): void {
  if (gc === undefined) setFlagsFromString("--expose-gc");
  gc ??= runInNewContext("gc") as NonNullable<typeof gc>;
  gc(collection);
}

/** Most buffers die young, so a quick collection frees them. Where none is due, this takes a microsecond. */
export function collectNewBuffersIfDue(): void {
  const bytes = getHeapStatistics().external_memory;
  keptBytes = Math.min(keptBytes, bytes);
  if (bytes < keptBytes + NEW_BUFFER_BYTES_MAX) return;
  collectGarbage({ type: "minor" });
  keptBytes = bytes;
}
