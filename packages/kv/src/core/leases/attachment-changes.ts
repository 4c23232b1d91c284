import { attachmentKey } from "../key-layout.ts";
import type { PendingState } from "../pending-state.ts";
import { ONLY_KEY_BYTES_MAX } from "./lease-command.ts";
import { readLease, writeLease } from "./lease-records.ts";

const ATTACHED = new Uint8Array(0);

interface LeaseChange {
  /** How many more keys the lease has than before. */
  added: number;
  addedBytes: number;
  /** One of the keys that the command has attached, if its record could name it. */
  shortKey: Uint8Array | undefined;
}

/** K51: attaches and detaches the keys that one command has changed. */
export class AttachmentChanges {
  readonly #state: PendingState;
  readonly #changes: Map<bigint, LeaseChange> = new Map();

  constructor(state: PendingState) {
    this.#state = state;
  }

  /** Moves a key from one lease to another. 0 stands for no lease. */
  move(key: Uint8Array, from: bigint, to: bigint): void {
    if (from === to) return;
    if (from !== 0n) {
      this.#state.delete(attachmentKey(from, key));
      const change = this.#changeOf(from);
      change.added--;
      change.addedBytes -= key.length;
    }
    if (to !== 0n) {
      this.#state.put(attachmentKey(to, key), ATTACHED);
      const change = this.#changeOf(to);
      change.added++;
      change.addedBytes += key.length;
      if (key.length <= ONLY_KEY_BYTES_MAX) change.shortKey = key;
    }
  }

  /** Updates the records of the leases. One that the command has ended has no record any more. */
  finish(level: number): void {
    for (const [lease, { added, addedBytes, shortKey }] of this.#changes) {
      const record = readLease(this.#state, lease);
      if (record === undefined) continue;
      const keys = record.keys + added;
      const keyBytes = level >= 7 ? Math.max(0, record.keyBytes + addedBytes) : 0;
      const onlyKey = level >= 5 && keys === 1 ? shortKey : undefined;
      writeLease(this.#state, lease, { ...record, keys, keyBytes, onlyKey });
    }
  }

  #changeOf(lease: bigint): LeaseChange {
    const change = this.#changes.get(lease) ?? { added: 0, addedBytes: 0, shortKey: undefined };
    this.#changes.set(lease, change);
    return change;
  }
}
