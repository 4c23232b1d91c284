import { setFlagsFromString } from "node:v8";

/**
 * How far the heap may grow from one full collection to the next. After a quiet spell, V8 chooses so
 * little that a burst of writes spends a quarter of its processor time on them.
 */
const HEAP_GROWTH_PERCENT = 150;

/**
 * V8 collects its young generation once the buffers in it reach four times this size, and the whole heap
 * once there are 64 MB of new buffers. With the default of Node.js 24, which is 32, the second rule always
 * comes first, which costs a node with large values a sixth more memory. Earlier versions lack the flag
 * and behave like this value; later ones lack the second rule.
 */
const YOUNG_CAPACITY_MB = 8;

/** Suits V8's garbage collector to a process that moves many bytes. */
export function tuneCollector(): void {
  setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`);
  if (process.versions.v8.startsWith("13."))
    setFlagsFromString(`--scavenger-max-new-space-capacity-mb=${YOUNG_CAPACITY_MB}`);
}
