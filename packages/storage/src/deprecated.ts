/** Keeps programs of Caucus 0.1.0 working. */
import { discardStorage } from "./database/discard-data.ts";
import { platformsOf } from "./database/engines.ts";
import type { StoredIdentity } from "./identity.ts";

/** @deprecated Use `StoredIdentity`. */
export type Identity = StoredIdentity;

/** @deprecated The error of `openStorage` names the platforms of an engine that can't run. */
export const ROCKSDB_PLATFORMS: string = platformsOf("rocksdb");

/** @deprecated Use `discardStorage`, or `discardData` of `@caucus/node` for the directory of a node. */
export function discardData(root: string): Promise<{ readonly label: number | undefined }> {
  return discardStorage(root);
}
