import type { Steps } from "@caucus/base";
import { attachmentKey, leaseKey } from "../../model/key-layout.ts";
import { ONLY_KEY_BYTES_MAX } from "../../model/lease-command.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { heldBytes } from "../../model/state-store.ts";
import { changeHoldings } from "../auth/quota-records.ts";
import { changeConsulHead } from "../consul/session-records.ts";
import type { PendingState } from "../pending-state.ts";
import { adopted, readLease, writeLease } from "./lease-records.ts";

const ATTACHED = new Uint8Array(0);

interface LeaseChange {
  /** How many more keys the lease has than before. */
  added: number;
  addedBytes: number;
  /** One of the keys that the command has attached, if its record could name it. */
  shortKey: Uint8Array | undefined;
  /** Whether the command has attached any key. */
  isUsed: boolean;
}

/** K51: attaches and detaches the keys that one command has changed. */
export class AttachmentChanges {
  readonly #state: PendingState;
  readonly #level: number;
  readonly #changes: Map<bigint, LeaseChange> = new Map();

  constructor(state: PendingState, level: number) {
    this.#state = state;
    this.#level = level;
  }

  /** Moves a key from one lease to another. 0 stands for no lease. */
  move(key: Uint8Array, from: bigint, to: bigint): void {
    if (from === to) {
      const record = this.#level >= STATE_LEVEL.leasedKeys ? readLease(this.#state, to) : undefined;
      if (record?.isDisposable === true) writeLease(this.#state, to, adopted(record));
      return;
    }
    if (from !== 0n) {
      this.#state.delete(attachmentKey(from, key));
      const change = this.#changeOf(from);
      change.added--;
      change.addedBytes -= key.length;
    }
    if (to !== 0n) {
      this.#state.put(attachmentKey(to, key), ATTACHED);
      const change = this.#changeOf(to);
      change.isUsed = true;
      change.added++;
      change.addedBytes += key.length;
      if (key.length <= ONLY_KEY_BYTES_MAX) change.shortKey = key;
    }
  }

  /**
   * Updates the records of the leases. One that the command has ended has no record any more.
   * K55: returns the number of disposable leases that have lost their key, and thereby ended.
   */
  *finish(): Steps<number> {
    const level = this.#level;
    let ended = 0;
    for (const [lease, { added, addedBytes, isUsed, shortKey }] of this.#changes) {
      yield heldBytes(ATTACHED, undefined);
      const record = readLease(this.#state, lease);
      if (record === undefined) continue;
      if (record.isDisposable === true && !isUsed) {
        this.#state.delete(leaseKey(lease));
        changeHoldings(this.#state, record.owner, "leases", -1);
        ended++;
        continue;
      }
      if (record.consulSession !== undefined) {
        changeConsulHead(this.#state, ({ heldKeyBytes, heldKeys }) => ({
          heldKeys: heldKeys + added,
          heldKeyBytes: heldKeyBytes + addedBytes,
        }));
      }
      const keys = record.keys + added;
      const keyBytes =
        level >= STATE_LEVEL.limitedReach ? Math.max(0, record.keyBytes + addedBytes) : 0;
      const onlyKey = level >= STATE_LEVEL.rights && keys === 1 ? shortKey : undefined;
      writeLease(this.#state, lease, { ...adopted(record), keys, keyBytes, onlyKey });
    }
    return ended;
  }

  #changeOf(lease: bigint): LeaseChange {
    const change = this.#changes.get(lease) ?? {
      added: 0,
      addedBytes: 0,
      shortKey: undefined,
      isUsed: false,
    };
    this.#changes.set(lease, change);
    return change;
  }
}
