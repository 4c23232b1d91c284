/** What the main thread and a reader thread tell each other (docs/design/readers.md). */

import type { MessagePort } from "node:worker_threads";
import type { MemorySizes } from "@caucus/base";
import type { DataDirectory } from "../data-directory.ts";
import type { DatabaseHandle } from "../database/engine.ts";
import type { EngineName } from "../ports.ts";
import type { JobStart } from "./reader-jobs.ts";

export interface ReaderStart {
  readonly engine: EngineName;
  readonly handle: DatabaseHandle;
  readonly directory: DataDirectory;
  readonly memory: MemorySizes;
  /** Carries each {@link WriteNotice}. */
  readonly notices: MessagePort;
}

/** Sent before the writer thread gets a write of the state. Those are numbered from 1. */
export interface WriteNotice {
  readonly number: number;
  /** The keys that it puts, as text; undefined if they are too many, or not known. */
  readonly keys: readonly string[] | undefined;
  /** The database has the writes up to this number. */
  readonly written: number;
}

export type ReaderRequest =
  | {
      readonly kind: "step";
      readonly job: number;
      /** Only with the first step. */
      readonly start: JobStart | undefined;
      readonly generation: number;
      readonly written: number;
    }
  | { readonly kind: "end"; readonly job: number }
  | { readonly kind: "close" };
