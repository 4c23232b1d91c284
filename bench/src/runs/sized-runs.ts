import { usageError } from "../product/product-options.ts";
import type { System } from "../systems/system.ts";
import {
  type Comparison,
  compareFresh,
  RUN_OPTIONS,
  type RunOptions,
  readRows,
  type Turn,
} from "./fresh-runs.ts";

export const SIZE_OPTIONS = {
  scale: { type: "string", default: "1" },
  storage: { type: "string", default: "rocksdb" },
} as const;

/** The options of `parseArgs` whose values {@link compareSized} takes. */
export const SIZED_RUN_OPTIONS: {
  readonly rows: { readonly type: "string" };
} & typeof SIZE_OPTIONS &
  typeof RUN_OPTIONS = { rows: { type: "string" }, ...SIZE_OPTIONS, ...RUN_OPTIONS };

interface SizedRunOptions extends RunOptions {
  readonly rows?: string | undefined;
  readonly scale: string;
  readonly storage: string;
}

/** Applies `--scale` to a count. The result is a multiple of 200, so that it splits evenly. */
export type Sized = (full: number) => number;

export interface SizedRun<Row extends string = never> {
  readonly turn: Turn;
  readonly sized: Sized;
  wants(row: Row): boolean;
  /** Runs `body` on a new node if one of the rows is wanted. An error ends only these rows. */
  withNode(rows: readonly Row[], body: (system: System) => Promise<void>): Promise<void>;
}

/** Checks the `SIZE_OPTIONS`. */
export function readSize({ scale, storage }: { scale: string; storage: string }): Sized {
  if (storage !== "rocksdb" && storage !== "lmdb")
    throw usageError(`--storage must be rocksdb or lmdb, not "${storage}"`);
  if (!(Number(scale) > 0 && Number(scale) <= 10))
    throw usageError(`--scale must be a number above 0 and up to 10, not "${scale}"`);
  return (full) => 200 * Math.max(1, Math.round((full * Number(scale)) / 200));
}

export async function compareSized<const Row extends string>(
  values: SizedRunOptions,
  all: readonly Row[],
  body: (run: SizedRun<Row>) => Promise<void>,
): Promise<Comparison> {
  const [sized, wanted] = [readSize(values), readRows(all, values.rows)];
  const wants = (row: Row): boolean => wanted.includes(row);
  return compareFresh(`one node, ${values.storage}`, values, (turn) =>
    body({
      turn,
      sized,
      wants,
      async withNode(rows, measure) {
        if (!rows.some(wants)) return;
        await turn
          .withSystem(1, measure)
          .catch((error) => turn.fail(`preparing or checking ${rows.join(", ")}`, error));
      },
    }),
  );
}
