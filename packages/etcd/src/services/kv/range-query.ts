import type { KeySelection } from "@caucus/kv";
import { etcdError } from "../../calls/status.ts";
import { type RangeRequest, RangeRequest_SortOrder } from "../../generated/rpc_pb.ts";
import { positive, selectionOf } from "../keys.ts";
import { type Bounds, type ChoiceRules, ChosenRows } from "./row-choice.ts";

/** In the order of their numbers in etcd. */
const TARGETS = ["key", "version", "createRevision", "modRevision", "value"] as const;

/** The records of an answer, as the field `kvs`. */
export interface RangeRows {
  readonly rows: readonly Uint8Array[];
  readonly hasMore: boolean;
}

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
  readonly #target: ChoiceRules["target"];

  /** @throws Status */
  constructor(request: RangeRequest) {
    const { countOnly, keysOnly, sortOrder, sortTarget } = request;
    const { DESCEND } = RangeRequest_SortOrder;
    this.keys = selectionOf(request);
    const target = TARGETS[sortTarget];
    if (target === undefined || sortOrder < 0 || sortOrder > DESCEND)
      throw etcdError("invalid sort option");
    const isSorted = target !== "key" || sortOrder === DESCEND;
    const { maxCreateRevision, maxModRevision, minCreateRevision, minModRevision } = request;
    const isFiltered =
      (maxCreateRevision | maxModRevision | minCreateRevision | minModRevision) !== 0n;
    this.revision = positive(request.revision);
    this.limit = countOnly ? 0 : (positive(request.limit) ?? Number.POSITIVE_INFINITY);
    this.isCountOnly = countOnly;
    this.needsValues = !countOnly && (!keysOnly || target === "value");
    this.isSorted = isSorted;
    this.isFiltered = isFiltered;
    this.isPlain = countOnly || !(isSorted || isFiltered);
    this.#request = request;
    this.#target = target;
  }

  /** Undefined if the query is plain. */
  choice(): ChosenRows | undefined {
    if (this.isPlain) return undefined;
    const request = this.#request;
    return new ChosenRows({
      created: boundsOf(request.minCreateRevision, request.maxCreateRevision),
      modified: boundsOf(request.minModRevision, request.maxModRevision),
      target: this.#target,
      isDescending: request.sortOrder === RangeRequest_SortOrder.DESCEND,
      limit: this.limit,
      dropsValues: request.keysOnly && this.needsValues,
    });
  }

  /** `page` has the first rows of `count`, and all of them unless the query is plain. */
  answerOf(page: Uint8Array, count: number): RangeRows {
    const choice = this.choice();
    if (choice === undefined)
      return { rows: [page], hasMore: !this.isCountOnly && count > this.limit };
    choice.add(page, true);
    return { rows: [...choice.pieces()], hasMore: choice.hasMore };
  }
}

/** A bound of 0 is none. */
function boundsOf(min: bigint, max: bigint): Bounds {
  return [Number(min), Number(max) || Number.POSITIVE_INFINITY];
}
