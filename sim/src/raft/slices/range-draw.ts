/**
 * Draws the commands of a client that fills ranges and deletes them. Its keys hang on leases, are claims to a lock and
 * count towards a quota, so that most commands depend on an open deletion in one way or another.
 */

import type { CommandResult } from "@caucus/kv";
import { type ClaimResult, type Command, type KeyRange, prefixEnd, type Txn } from "@caucus/kv";
import type { Dice } from "../../kernel/dice.ts";
import { keyBytes } from "../client-wire.ts";
import { drawTransaction } from "../transaction-draw.ts";

/** All keys but that of the bystanders begin with this, and no other client's key does. */
export const RANGE_PREFIX = "r/";
export const RANGE_LOCK: Uint8Array = keyBytes("r/l");
const BYSTANDER = keyBytes("q");
/** The claims to the lock lie between the second group and the third. */
const GROUPS = ["r/a", "r/b", "r/m"];
const GROUP_KEYS = 5;
const KEYS = GROUPS.flatMap(keysOf);
const PREFIXES = [...GROUPS, RANGE_PREFIX, RANGE_PREFIX];
const END = keyBytes("r0");
/** Such a value is stored apart from its record. */
const LARGE_BYTES = 1_100;
/** The state gives a lease this id plus the number of its grant. */
const CHOSEN_IDS_BEGIN = 2n ** 40n;

export interface RangeDrawOptions {
  readonly dice: Dice;
  /** The client's own lease, which it grants again whenever it has ended. */
  readonly lease: bigint;
  readonly ttlMs: number;
  /** Whether it also renews disposable leases as a leader would. */
  readonly writesCheckpoints: boolean;
}

export class RangeDraw {
  readonly #options: RangeDrawOptions;
  #hasLease = false;
  /** Whether the last command has filled a range, so that the next one deletes one. */
  #isFilled = false;
  #claim: ClaimResult | undefined;
  /** The last lease that was granted for one key, and ends with it. */
  #disposable: bigint | undefined;
  #revision = 1;
  #values = 0;

  constructor(options: RangeDrawOptions) {
    this.#options = options;
  }

  /** The latest revision in any answer so far. */
  get revision(): number {
    return this.#revision;
  }

  next(): Command {
    const { dice, lease, ttlMs } = this.#options;
    if (!this.#hasLease) return { kind: "grant-lease", lease, ttlMs };
    const share = dice.next();
    const isFilled = this.#isFilled;
    this.#isFilled = !isFilled && share < 0.25;
    if (this.#isFilled) return this.#fill();
    if (isFilled || share < 0.35)
      return dice.chance(0.2) ? this.#fenced(this.#deletion()) : this.#deletion();
    if (share < 0.55) return this.#onLock();
    if (share < 0.78) return this.#onLease();
    if (share < 0.82) return { kind: "compact", revision: this.#revision + dice.integer(2) };
    if (share < 0.85) {
      const keysMax = dice.pick([0, 6, 11]);
      return { kind: "set-quota", prefix: keyBytes(RANGE_PREFIX), bytesMax: 0, keysMax };
    }
    if (share < 0.9) return this.transaction();
    const key = dice.pick([BYSTANDER, this.anyKey(), this.anyKey()]);
    return dice.chance(0.8) ? { kind: "put", key, value: this.#value() } : { kind: "delete", key };
  }

  answered(command: Command, result: CommandResult): void {
    if (result.kind === "deferred") return;
    if (result.kind === "refused") {
      this.refused(command, result.reason === "lease-not-found");
      return;
    }
    this.#revision = Math.max(this.#revision, result.revision);
    if (command.kind === "grant-lease") this.#hasLease = true;
    if (result.kind === "claim") this.#claim = result;
    if (result.kind === "lease" && result.lease > CHOSEN_IDS_BEGIN) this.#disposable = result.lease;
  }

  /** A grant is most often refused because the lease exists. */
  refused(command: Command, lacksLease: boolean): void {
    if (lacksLease || command.kind === "grant-lease") this.#hasLease = !lacksLease;
  }

  anyKey(): Uint8Array {
    return this.#options.dice.pick(KEYS);
  }

  anyRange(): KeyRange {
    const { dice } = this.#options;
    const from = dice.chance(0.3) ? this.anyKey() : keyBytes(dice.pick(PREFIXES));
    return { from, to: from.length > 3 ? END : prefixEnd(from) };
  }

  transaction(): Txn {
    const { dice } = this.#options;
    const newValue = (): Uint8Array => this.#value();
    const revision = this.#revision;
    return drawTransaction({ dice, keys: KEYS, rangeEnd: END, newValue, revision, leases: 1 });
  }

  #fill(): Txn {
    const { dice, lease } = this.#options;
    const success = dice
      .sample(GROUPS, dice.between(1, 3))
      .flatMap(keysOf)
      .map((key) => {
        const value = this.#value();
        const own = dice.chance(0.2) ? lease : 0n;
        return { kind: "put", key, value, lease: own, returnPrevious: false } as const;
      });
    return { kind: "transact", conditions: [], success, failure: [] };
  }

  #deletion(): Command {
    const { dice } = this.#options;
    const form = dice.integer(3);
    if (form === 0) return { kind: "delete-range", ...this.anyRange() };
    if (form === 1) return treeDeletion(dice.pick(PREFIXES));
    const branch = (): Txn["success"] => [
      { kind: "delete", keys: this.anyRange(), returnPrevious: dice.chance(0.1) },
    ];
    const keys = { key: dice.pick([BYSTANDER, this.anyKey()]) };
    const exists = { keys, field: "version", comparison: "greater", operand: 0 } as const;
    const conditions = dice.chance(0.5) ? [exists] : [];
    return { kind: "transact", conditions, success: branch(), failure: branch() };
  }

  #onLock(): Command {
    const { dice, lease } = this.#options;
    const [lock, value] = [RANGE_LOCK, this.#value().subarray(0, 30)];
    if (this.#claim === undefined || dice.chance(0.4))
      return { kind: "acquire-lock", lock, lease, value, mayWait: dice.chance(0.8) };
    const { token } = this.#claim;
    if (dice.chance(0.1)) return { kind: "proclaim", lock, token, value };
    if (dice.chance(0.7)) return this.#fenced({ kind: "put", key: BYSTANDER, value });
    return { kind: dice.pick(["confirm-claim", "release-lock"] as const), lock, token, lease };
  }

  #fenced(command: Command): Command {
    const token = this.#claim?.token;
    // Consul's transactions can't name a lock.
    if (token === undefined || command.kind === "consul-txn") return command;
    return { kind: "fenced", lock: RANGE_LOCK, token, command } as Command;
  }

  #onLease(): Command {
    const { dice, ttlMs, writesCheckpoints } = this.#options;
    const put = { kind: "leased-put", value: this.#value(), conditions: [] } as const;
    const disposable = this.#disposable;
    if (dice.chance(0.3))
      return { kind: "end-lease", lease: this.#options.lease, expiredGrant: undefined };
    if (disposable === undefined || dice.chance(0.35))
      return { ...put, key: this.anyKey(), lease: 0n, ttlMs };
    if (writesCheckpoints && dice.chance(0.3)) {
      const grant = Number(disposable - CHOSEN_IDS_BEGIN);
      return {
        kind: "checkpoint-leases",
        leases: [{ lease: disposable, grant, remainingMs: ttlMs }],
      };
    }
    const lease = dice.chance(0.8) ? disposable : this.#options.lease;
    return dice.chance(0.5)
      ? { ...put, key: BYSTANDER, lease, ttlMs: undefined }
      : { kind: "end-lease", lease, expiredGrant: undefined };
  }

  #value(): Uint8Array {
    const { dice, lease } = this.#options;
    return keyBytes(`${lease}-${++this.#values}`.padEnd(dice.chance(0.03) ? LARGE_BYTES : 0));
  }
}

export function treeDeletion(prefix: string): Command {
  const unused = { value: new Uint8Array(0), flags: 0n, index: 0, session: "" };
  const operations = [{ verb: "delete-tree", key: keyBytes(prefix), ...unused } as const];
  return { kind: "consul-txn", operations };
}

function keysOf(group: string): readonly Uint8Array[] {
  return Array.from({ length: GROUP_KEYS }, (_, at) => keyBytes(`${group}${at}`));
}
