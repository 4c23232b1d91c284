import type { KeyEntry } from "@caucus/kv";
import type { Loadable } from "@caucus/storage";

/**
 * Turns a page of a list into what an API sends, on the thread that has read it. It must be the export
 * `name` of `module`, which should import little. Argument and result are plain data, and a Buffer among
 * them arrives as a Uint8Array. The memory of large arrays in the result is moved, so they must be new.
 */
export interface PageFormat<Argument, Result> extends Loadable {
  /** `valueBytes` has the size of each value, also if the list is `keysOnly`. */
  readonly run: (
    entries: readonly KeyEntry[],
    argument: Argument,
    valueBytes: readonly number[],
  ) => Result;
}

export interface PageEncoding<Argument = never, Result = unknown> {
  readonly format: PageFormat<Argument, Result>;
  readonly argument: unknown;
}
