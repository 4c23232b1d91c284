/** Schemas of `/api/watch`. */
import { answerOf, bodyOf, encoding } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

const record = answerOf({
  value: { type: "string" },
  encoding: {
    ...encoding,
    description: "Encoding of `value`: base64 only if the bytes are not valid UTF-8.",
  },
  create_revision: { type: "integer", description: "Revision that created the key." },
  mod_revision: { type: "integer", description: "Revision of the write." },
  version: { type: "integer", description: "Number of writes since the key was created." },
  lease: { type: "string", description: "Id of the lease that owns the key; 0 for none." },
});

const always = answerOf({
  type: {
    type: "string",
    enum: ["put", "delete", "expired", "revoked"],
    description: "expired, revoked: the key was deleted because its lease ended.",
  },
  key: { type: "string" },
  key_encoding: {
    ...encoding,
    description: "Encoding of `key`: base64 only if the bytes are not valid UTF-8.",
  },
  record: { ...record, type: ["object", "null"], description: "What a put wrote, or null." },
  previous: {
    ...record,
    type: ["object", "null"],
    description:
      "With prev_kv=true: what the key had before. Null if it did not exist or if that is no longer kept.",
  },
});

const event = {
  ...always,
  properties: {
    ...always.properties,
    previous_compacted: {
      type: "boolean",
      description:
        "With prev_kv=true: present if the key existed, but what it had is no longer kept. That happens only at the oldest revision, or with `previous_withheld`.",
    },
    previous_withheld: {
      type: "boolean",
      description:
        "Present beside `previous_compacted` if what the key had is still kept, but this caller may not see old values.",
    },
  },
} as const;

/** A message of `/api/watch` with the events of one revision. */
export const watchMessageSchema = {
  ...answerOf({
    revision: { type: "integer" },
    events: { type: "array", items: event, description: "In the order of the operations." },
    more: {
      type: "boolean",
      description:
        "True if the next message has further events of this revision. Only the last one has an id.",
    },
  }),
} as const;

export type WatchMessageBody = FromSchema<typeof watchMessageSchema>;
export type WatchEventBody = WatchMessageBody["events"][number];

const keyText = (description: string) => ({ type: "string", description }) as const;

const revisionText =
  "The first revision whose events are wanted, which may lie in the future. Default: what happens from now on.";
const previousText = "Whether events tell what the key had before. Default false.";

/** Which keys and events a watch is about. */
const selection = {
  key: keyText("Watch this key."),
  prefix: keyText("Watch the keys that start with this. Default: all keys."),
  from: keyText("Watch the keys from this one on, up to `to`."),
  to: keyText("The first key after the range; default: the end of the key space."),
  only: {
    type: "string",
    enum: ["puts", "deletes"],
    description: "Leaves out the other events. `deletes` includes keys whose lease has ended.",
  },
} as const;

const query = bodyOf([], {
  ...selection,
  revision: { type: "string", description: revisionText },
  prev_kv: { type: "string", enum: ["true", "false"], description: previousText },
});

/** The same fields in a JSON message. */
export const watchFields = {
  ...selection,
  revision: { type: "integer", description: revisionText },
  prev_kv: { type: "boolean", description: previousText },
} as const;

export type WatchQuery = FromSchema<typeof query>;

export const watchSchema = {
  tags: ["keys"],
  summary: "Watch keys for changes, as Server-Sent Events.",
  description: `Each message without a name has the events of one revision. Its \`id\` is that revision: a client that
comes back with it in \`Last-Event-ID\`, as browsers do by themselves, misses nothing and gets nothing twice.
\`Last-Event-ID\` beats \`revision\`. Messages with a name:

- \`mark\`: every event up to \`revision\` has been sent. One comes when the watch is up to date, and at the latest
  after ten quiet seconds.
- \`waiting\`: why there is no mark now, for instance because the node has lost its cluster. Events follow when they can.
- \`compacted\`: the next events are no longer kept; \`oldest_revision\` can still be read. With a \`reason\`, they are
  kept, but not shown to this caller. The stream ends. A browser that comes back gets 204, which ends its attempts.
- \`unavailable\`: this node can't serve the watch now. The stream ends; try again, or use another node.
- \`error\`: the credential or the right has ended, and so does the stream. The data is a problem, as in an answer.

For many watches on one connection, use the WebSocket at \`/api/socket\`.`,
  querystring: query,
  headers: {
    type: "object",
    properties: {
      "last-event-id": {
        type: "string",
        description: "The id of the last message, to continue after it.",
      },
    },
  },
  response: {
    200: {
      description: "The stream. The data of messages without a name has this form.",
      content: { "text/event-stream": { schema: watchMessageSchema } },
    },
    204: { description: "The browser was already told that its position is compacted." },
    ...problemResponses,
  },
} as const;
