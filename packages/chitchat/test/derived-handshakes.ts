/** Handshakes that were not recorded: states and messages are derived by hand from the protocol. */
import type { NodeDigest } from "../src/core/message.ts";
import { encodeMessage, type GossipMessage } from "../src/wire.ts";
import type { RecordedHandshake } from "./recorded-handshake.ts";
import { idFromJson, type JsonState } from "./recorded-states.ts";

const CLUSTER_ID = "default-cluster";

type Owner = (
  heartbeat: number,
  keyValues?: JsonState["key_values"],
  maxVersion?: number,
) => JsonState;

function owner(nodeId: string, generationId: number, port: number): Owner {
  return (heartbeat, key_values = {}, max_version = 0) => ({
    chitchat_id: {
      node_id: nodeId,
      generation_id: generationId,
      gossip_advertise_addr: `127.0.0.1:${port}`,
    },
    heartbeat,
    key_values,
    max_version,
    last_gc_version: 0,
  });
}

const alpha = owner("alpha", 1, 10_001);
const beta = owner("beta", 2, 10_002);
const ALPHA = idFromJson(alpha(0).chitchat_id);
const BETA = idFromJson(beta(0).chitchat_id);

const FIRST = { ka: { value: "first", version: 1, status: "Set" } };
/** "ka" was changed and later deleted. "kb" was set in between. */
const CHANGED = {
  kb: { value: "second", version: 3, status: "Set" },
  ka: { value: "", version: 4, status: "Delete" },
};

function hexOf(message: GossipMessage): string {
  return Buffer.from(encodeMessage(message)).toString("hex");
}

function digestOf(id: NodeDigest["id"], heartbeat: bigint, maxVersion: bigint): NodeDigest {
  return { id, heartbeat, lastGcVersion: 0n, maxVersion };
}

export const DERIVED_HANDSHAKES: readonly RecordedHandshake[] = [
  {
    kind: "handshake",
    name: "handshake_owner_changes_keys",
    cluster_id: CLUSTER_ID,
    rounds: [
      {
        before: { a: [alpha(1, FIRST, 1)], b: [beta(1)] },
        steps: [
          {
            from: "a",
            to: "b",
            hex: hexOf({ kind: "syn", clusterId: CLUSTER_ID, digest: [digestOf(ALPHA, 1n, 1n)] }),
            receiver_state_after: [alpha(1), beta(2)],
          },
          {
            from: "b",
            to: "a",
            hex: hexOf({
              kind: "syn-ack",
              digest: [digestOf(ALPHA, 1n, 0n), digestOf(BETA, 2n, 0n)],
              delta: [],
            }),
            receiver_state_after: [alpha(2, FIRST, 1), beta(2)],
          },
          {
            from: "a",
            to: "b",
            hex: hexOf({
              kind: "ack",
              delta: [
                {
                  id: ALPHA,
                  lastGcVersion: 0n,
                  fromVersionExcluded: 0n,
                  keyValues: [{ key: "ka", value: "first", version: 1n, status: "set" }],
                  maxVersion: 1n,
                },
              ],
            }),
            receiver_state_after: [alpha(1, FIRST, 1), beta(3)],
          },
        ],
        after: { a: [alpha(2, FIRST, 1), beta(2)], b: [alpha(1, FIRST, 1), beta(3)] },
      },
      {
        before: { a: [alpha(1, FIRST, 1), beta(3)], b: [alpha(2, CHANGED, 4), beta(2)] },
        steps: [
          {
            from: "a",
            to: "b",
            hex: hexOf({
              kind: "syn",
              clusterId: CLUSTER_ID,
              digest: [digestOf(ALPHA, 1n, 1n), digestOf(BETA, 3n, 0n)],
            }),
            receiver_state_after: [alpha(3, CHANGED, 4), beta(3)],
          },
          {
            from: "b",
            to: "a",
            hex: hexOf({
              kind: "syn-ack",
              digest: [digestOf(ALPHA, 3n, 4n), digestOf(BETA, 3n, 0n)],
              delta: [
                {
                  id: ALPHA,
                  lastGcVersion: 0n,
                  fromVersionExcluded: 1n,
                  keyValues: [
                    { key: "kb", value: "second", version: 3n, status: "set" },
                    { key: "ka", value: "", version: 4n, status: "delete" },
                  ],
                  maxVersion: 4n,
                },
              ],
            }),
            receiver_state_after: [alpha(3, CHANGED, 4), beta(4)],
          },
          {
            from: "a",
            to: "b",
            hex: hexOf({ kind: "ack", delta: [] }),
            receiver_state_after: [alpha(4, CHANGED, 4), beta(3)],
          },
        ],
        after: { a: [alpha(3, CHANGED, 4), beta(4)], b: [alpha(4, CHANGED, 4), beta(3)] },
      },
    ],
  },
];
