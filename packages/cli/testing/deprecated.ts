/** Keeps tests that were written against Caucus 0.1.0 working. */
import type { ClusterBody, RecordBody } from "@caucus/api";

export {
  /** @deprecated Import it from `@caucus/base/testing`. */
  freePorts,
} from "@caucus/base/testing";

/** @deprecated Use `ClusterBody`. */
export type ClusterView = ClusterBody;

/** @deprecated Use `RecordBody`. */
export type FoundRecord = RecordBody;
