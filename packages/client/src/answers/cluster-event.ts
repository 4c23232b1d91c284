import { type ClusterEvent, readClusterEvent } from "./cluster-answers.ts";
import { parseJson } from "./json.ts";

/**
 * Parses a message that a node sends on the WebSocket `/api/cluster/events`. Throws CaucusError
 * `internal` for any other text.
 */
export function parseClusterEvent(text: string): ClusterEvent {
  return readClusterEvent(parseJson(text), "");
}
