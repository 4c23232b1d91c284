import { compareBytes, type KeyEntry, type KeySelection } from "@caucus/kv";
import { etcdError } from "../../calls/status.ts";
import {
  type RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
} from "../../generated/rpc_pb.ts";
import { positive, selectionOf } from "../keys.ts";

type Order = (a: KeyEntry, b: KeyEntry) => number;

const NOTHING: Uint8Array = new Uint8Array(0);

const ORDERS: Readonly<Record<number, Order>> = {
  [RangeRequest_SortTarget.KEY]: (a, b) => compareBytes(a.key, b.key),
  [RangeRequest_SortTarget.VERSION]: (a, b) => a.record.version - b.record.version,
  [RangeRequest_SortTarget.CREATE]: (a, b) => a.record.createRevision - b.record.createRevision,
  [RangeRequest_SortTarget.MOD]: (a, b) => a.record.modRevision - b.record.modRevision,
  [RangeRequest_SortTarget.VALUE]: (a, b) => compareBytes(a.record.value, b.record.value),
};

/** What a range asks for. The state lists keys in their order; filters and sorting happen here. */
export class RangeQuery {
  readonly keys: KeySelection;
  /** Undefined for the latest one. */
  readonly revision: number | undefined;
  /** The most records in the answer. */
  readonly limit: number;
  readonly isCountOnly: boolean;
  readonly needsValues: boolean;
  readonly isSorted: boolean;
  readonly isFiltered: boolean;
  /** Whether the answer is simply the first keys of the range. */
  readonly isPlain: boolean;
  readonly #request: RangeRequest;
  readonly #order: Order | undefined;

  /** @throws Status */
  constructor(request: RangeRequest) {
    const { countOnly, keysOnly, sortOrder, sortTarget } = request;
    const { DESCEND } = RangeRequest_SortOrder;
    this.keys = selectionOf(request);
    const ascending = ORDERS[sortTarget];
    if (ascending === undefined || sortOrder < 0 || sortOrder > DESCEND)
      throw etcdError("invalid sort option");
    const isSorted = sortTarget !== RangeRequest_SortTarget.KEY || sortOrder === DESCEND;
    const order: Order = sortOrder === DESCEND ? (a, b) => ascending(b, a) : ascending;
    const { maxCreateRevision, maxModRevision, minCreateRevision, minModRevision } = request;
    const isFiltered =
      (maxCreateRevision | maxModRevision | minCreateRevision | minModRevision) !== 0n;
    this.revision = positive(request.revision);
    this.limit = countOnly ? 0 : (positive(request.limit) ?? Number.POSITIVE_INFINITY);
    this.isCountOnly = countOnly;
    this.needsValues = !countOnly && (!keysOnly || sortTarget === RangeRequest_SortTarget.VALUE);
    this.isSorted = isSorted;
    this.isFiltered = isFiltered;
    this.isPlain = countOnly || !(isSorted || isFiltered);
    this.#request = request;
    this.#order = isSorted ? order : undefined;
  }

  /** `entries` must be in the order of their keys, which stays that of equal ones. */
  choose(entries: readonly KeyEntry[]): KeyEntry[] {
    const { maxCreateRevision, maxModRevision, minCreateRevision, minModRevision } = this.#request;
    const chosen = entries.filter(
      ({ record }) =>
        isWithin(record.createRevision, minCreateRevision, maxCreateRevision) &&
        isWithin(record.modRevision, minModRevision, maxModRevision),
    );
    return this.#order === undefined ? chosen : chosen.sort(this.#order);
  }

  /** `entries` are the first ones of `count`, and all of them unless the query is plain. */
  answerOf(
    entries: readonly KeyEntry[],
    count: number,
  ): { readonly entries: readonly KeyEntry[]; readonly count: bigint; readonly more: boolean } {
    const chosen = this.isPlain ? entries : this.choose(entries);
    const more = !this.isCountOnly && (this.isPlain ? count : chosen.length) > this.limit;
    const taken = chosen.length > this.limit ? chosen.slice(0, this.limit) : chosen;
    return { entries: this.shown(taken), count: BigInt(count), more };
  }

  /** The entries as the answer shows them: values may have been read only to sort by them. */
  shown(entries: readonly KeyEntry[]): readonly KeyEntry[] {
    return this.#request.keysOnly ? entries.map(withoutValue) : entries;
  }
}

function withoutValue({ key, record }: KeyEntry): KeyEntry {
  const { createRevision, lease, modRevision, version } = record;
  return { key, record: { value: NOTHING, createRevision, modRevision, version, lease } };
}

/** A bound of 0 is none. */
function isWithin(revision: number, min: bigint, max: bigint): boolean {
  return revision >= min && (max === 0n || revision <= max);
}
