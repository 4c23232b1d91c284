/** H260: glibc keeps freed pages that lie between used ones, until it is asked to give them back. */
import { getHeapStatistics } from "node:v8";
import { type LibcFunction, libcFunction } from "./libc.ts";

/** The allocator is trimmed once the memory outside of V8 has grown by so much. */
const GROWTH_BYTES = 20_000_000;

const [M_TRIM_THRESHOLD, M_MMAP_THRESHOLD] = [-1, -3];
/** glibc begins with the first, and raises it up to the second as large blocks are freed. */
const [THRIFTY_BYTES, FAST_BYTES] = [128 * 1_024, 32 * 1_024 * 1_024];

export class Allocator {
  #setOption: LibcFunction | undefined;
  #isThrifty = false;
  #trim: LibcFunction | undefined;
  /** The least that was outside of V8 since the last trim. */
  #leastBytes = 0;
  #nextMs = 0;

  /**
   * A thrifty allocator maps each large block by itself, and shortens the heaps of threads, which no trim does. That
   * costs large values a third more time.
   */
  setThrifty(isThrifty: boolean): void {
    if (isThrifty === this.#isThrifty) return;
    this.#isThrifty = isThrifty;
    this.#setOption ??= libcFunction("int mallopt(int, int)");
    this.#setOption(M_MMAP_THRESHOLD, isThrifty ? THRIFTY_BYTES : FAST_BYTES);
    this.#setOption(M_TRIM_THRESHOLD, isThrifty ? THRIFTY_BYTES : 2 * FAST_BYTES);
  }

  /** The next trim waits `restFactor` times as long as this one has taken. */
  trimIfDue(restFactor: number, anonymousBytes: number): void {
    const beganMs = performance.now();
    if (beganMs < this.#nextMs) return;
    const { external_memory, total_physical_size } = getHeapStatistics();
    const bytes = anonymousBytes - total_physical_size - external_memory;
    this.#leastBytes = Math.min(this.#leastBytes, bytes);
    if (bytes < this.#leastBytes + GROWTH_BYTES) return;
    this.#trim ??= libcFunction("int malloc_trim(size_t)");
    this.#trim(0);
    this.#leastBytes = Number.POSITIVE_INFINITY;
    const endedMs = performance.now();
    this.#nextMs = endedMs + restFactor * (endedMs - beganMs);
  }
}
