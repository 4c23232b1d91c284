/** Converts some answers of nodes to a form that is handier for callers. */
import {
  type ClusterAnswer,
  type ClusterEvent,
  type KnownMember,
  readClusterAnswer,
  readClusterEvent,
  readMembersAnswer,
} from "./cluster-answers.ts";
import { fieldOf, parseJson, type Read } from "./json.ts";
import {
  type EntryAnswer,
  readDeleteAnswer,
  readEntryAnswer,
  type WriteReceipt,
} from "./state-answers.ts";

export interface DeleteReceipt extends WriteReceipt {
  /** Whether the key existed. */
  readonly deleted: boolean;
}

export const readDeleteReceipt: Read<DeleteReceipt> = (json, path) => {
  const { deleted, ...receipt } = readDeleteAnswer(json, path);
  return { ...receipt, deleted: deleted > 0 };
};

/** Undefined if the key does not exist. */
export const readFoundEntry: Read<EntryAnswer | undefined> = (json, path) =>
  fieldOf(json, "value") === null ? undefined : readEntryAnswer(json, path);

/** The cluster as one node sees it. */
export interface ClusterView extends Omit<ClusterAnswer, "leader"> {
  /** The leader's id; undefined while none is known. */
  readonly leader: number | undefined;
}

export const readClusterView: Read<ClusterView> = (json, path) => {
  const answer = readClusterAnswer(json, path);
  return { ...answer, leader: answer.leader?.id };
};

export const readKnownMembers: Read<readonly KnownMember[]> = (json, path) =>
  Object.values(readMembersAnswer(json, path).members);

/**
 * Parses a message that a node sends on the WebSocket `/api/cluster/events`. Throws CaucusError
 * `internal` for any other text.
 */
export function parseClusterEvent(text: string): ClusterEvent {
  return readClusterEvent(parseJson(text), "");
}
