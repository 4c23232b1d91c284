const SLAB_BYTES = 4_096;

/**
 * Cuts small arrays from slabs. No part of a slab is ever used twice: the garbage collector frees it
 * with its last array. So the arrays of one pool should live about equally long.
 */
export class SlabPool {
  #slab = new Uint8Array(0);
  #used = 0;

  /** `bytes` must be at most 4,096. */
  take(bytes: number): Uint8Array {
    if (this.#used + bytes > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    this.#used += bytes;
    return this.#slab.subarray(this.#used - bytes, this.#used);
  }
}
