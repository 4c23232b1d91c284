/**
 * Hands a small append to a writer thread that has nothing else to do, through shared memory. Cloning a
 * message, and waking the thread's event loop for it, cost more than RocksDB's own work for such a write.
 */
import type { GroupWriteRequest, WriterRequest } from "./writer-protocol.ts";

const OPERATIONS_BYTES_MAX: number = 16 * 1_024;
const HEAD_BYTES = 64;

/** The cell with the number of requests that the main thread has sent, in either way. */
const SENT = 0;
/** The cell with `AWAY`, `FULL` or, while the thread waits here, the number of requests that it has taken. */
const STATE = 1;
const AWAY = -1;
const FULL = -2;
/** Both numbers wrap around. */
const COUNT_MASK = 0x3fff_ffff;

/** Each of the two threads has one of these on the same memory. */
export class WriterMailbox {
  readonly memory: SharedArrayBuffer;
  readonly #cells: Int32Array;
  readonly #numbers: Float64Array;
  readonly #operations: Uint8Array;
  #sent = 0;

  constructor(memory?: SharedArrayBuffer) {
    this.memory = memory ?? new SharedArrayBuffer(HEAD_BYTES + OPERATIONS_BYTES_MAX);
    this.#cells = new Int32Array(this.memory, 0, 2);
    this.#numbers = new Float64Array(this.memory, 8, 5);
    this.#operations = new Uint8Array(this.memory, HEAD_BYTES);
    if (memory === undefined) this.#cells[STATE] = AWAY;
  }

  /**
   * For the main thread. Returns false if the request must be posted. S2: it overtakes nothing, because
   * the thread has taken all earlier ones.
   */
  offer(request: WriterRequest): boolean {
    if (request.kind !== "write" || Atomics.load(this.#cells, STATE) !== this.#sent) return false;
    const { cleared, fence, last, operations, synced } = request;
    const bytes = operations.length === 1 && cleared.length === 0 ? operations[0] : undefined;
    const isAppend = synced && fence?.hardStateChanged === false && fence.keep === undefined;
    if (!isAppend || bytes === undefined || bytes.length > OPERATIONS_BYTES_MAX) return false;
    const { lastIndex, lastTerm, term } = fence.tip;
    this.#numbers.set([last, bytes.length, term, lastIndex, lastTerm]);
    this.#operations.set(bytes);
    return Atomics.compareExchange(this.#cells, STATE, this.#sent, FULL) === this.#sent;
  }

  /** For the main thread, after each request that it has offered or posted. */
  ring(): void {
    this.#sent = (this.#sent + 1) & COUNT_MASK;
    Atomics.store(this.#cells, SENT, this.#sent);
    Atomics.notify(this.#cells, SENT);
  }

  /**
   * For the writer thread, once it has done its `taken` requests; `vote` is that of the last. Blocks until
   * the next one. Undefined if that is posted, or late. The operations are valid until the next call.
   */
  take(taken: number, vote: string | undefined, timeoutMs: number): GroupWriteRequest | undefined {
    Atomics.store(this.#cells, STATE, taken & COUNT_MASK);
    Atomics.wait(this.#cells, SENT, taken & COUNT_MASK, timeoutMs);
    if (Atomics.exchange(this.#cells, STATE, AWAY) !== FULL) return undefined;
    const {
      0: last = 0,
      1: length,
      2: term = 0,
      3: lastIndex = 0,
      4: lastTerm = 0,
    } = this.#numbers;
    const fence = {
      keep: undefined,
      tip: { term, vote, lastIndex, lastTerm },
      hardStateChanged: false,
    };
    const operations = [this.#operations.subarray(0, length)];
    return { kind: "write", last, synced: true, fence, operations, cleared: [] };
  }
}
