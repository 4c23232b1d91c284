import { discardStorage } from "@caucus/storage";
import { memoryOfDiscarded } from "../join/intention.ts";

/**
 * Removes the log and state of a stopped member. The member keeps its label and gets a new key. Its
 * directory remembers the cluster (N45): when started again, the node returns to that cluster, or
 * waits until it can. Resolves and rejects like `discardStorage` of `@caucus/storage`.
 */
export function discardData(root: string): Promise<{ readonly label: number | undefined }> {
  return discardStorage(root, memoryOfDiscarded);
}
