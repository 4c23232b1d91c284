/** Schemas of the messages of `/api/socket`: one WebSocket for many watches, leases and locks. */
import { answerOf, bodyOf, withOptional } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { acquireFields, claimSchema } from "./locks.ts";
import { problemResponses } from "./problem.ts";
import { watchFields, watchMessageSchema } from "./watch.ts";

/** The most leases that one message can renew. */
export const RENEWED_PER_MESSAGE_MAX = 1_000;

/** The most characters of an id that a client chooses. */
export const SOCKET_ID_CHARACTERS_MAX = 64;

const kind = <const Name extends string>(name: Name) => ({ type: "string", enum: [name] }) as const;

const id = {
  type: "string",
  description: "Names the watch, or the wait for a lock, on this connection.",
  examples: ["w1"],
} as const;

const newId = {
  ...id,
  description: `A name that is not in use on this connection: 1 to ${SOCKET_ID_CHARACTERS_MAX} characters.`,
} as const;

const leaseId = { type: "string", description: "Id of a lease." } as const;

const cluster = {
  type: "string",
  description: "Like the header Caucus-Cluster: only a member of this cluster serves the message.",
} as const;

/** What a client can send, by `kind`. */
export const socketRequestSchemas = {
  watch: {
    description: "Opens a watch. The fields are those of GET /api/watch.",
    ...bodyOf(["kind", "id"], { kind: kind("watch"), id: newId, cluster, ...watchFields }),
  },
  acquire: {
    description: "Waits for a lock or an election, like POST /api/locks/{name}, for any time.",
    ...bodyOf(["kind", "id", "name", "lease"], {
      kind: kind("acquire"),
      id: newId,
      cluster,
      ...acquireFields,
    }),
  },
  cancel: {
    description:
      "Ends a watch, or the wait for a lock. If that is too late, the answer is `acquired`.",
    ...bodyOf(["kind", "id"], { kind: kind("cancel"), id }),
  },
  mark: {
    description: "Asks for a mark, which follows once the watch is up to date.",
    ...bodyOf(["kind", "id"], { kind: kind("mark"), id }),
  },
  renew: {
    description: "Renews leases, like POST /api/leases/{id}/keep-alive.",
    ...bodyOf(["kind", "leases"], {
      kind: kind("renew"),
      leases: {
        type: "array",
        items: leaseId,
        description: `Ids of 1 to ${RENEWED_PER_MESSAGE_MAX} leases.`,
      },
    }),
  },
} as const;

type RequestSchemas = typeof socketRequestSchemas;

export type SocketRequest = {
  readonly [Kind in keyof RequestSchemas]: FromSchema<RequestSchemas[Kind]>;
}[keyof RequestSchemas];

export type SocketWatchBody = FromSchema<RequestSchemas["watch"]>;

export type SocketAcquireBody = FromSchema<RequestSchemas["acquire"]>;

const claimed = {
  description:
    "`queued`: the lease waits, and was just renewed. `acquired`: it holds the lock, and nothing follows for this id.",
  ...answerOf({
    kind: { type: "string", enum: ["queued", "acquired"] },
    id,
    ...claimSchema.properties,
  }),
} as const;

const opened = {
  description: "The watch is open.",
  ...answerOf({
    kind: kind("opened"),
    id,
    revision: {
      type: ["integer", "null"],
      description: "Events after this revision follow. Null if this node has no state yet.",
    },
  }),
} as const;

const canceled = {
  description: "The watch has ended, as the client wished. Nothing follows for this id.",
  ...answerOf({ kind: kind("canceled"), id }),
} as const;

const renewed = {
  description: "What has become of the leases of one `renew`, in the same order.",
  ...answerOf({
    kind: kind("renewed"),
    leases: {
      type: "array",
      items: {
        type: "object",
        required: ["id", "ttl_ms"],
        properties: {
          id: leaseId,
          ttl_ms: {
            type: ["integer", "null"],
            description:
              "The time to live that has begun anew, in milliseconds; 0 if the lease does not exist any more; null if " +
              "nobody knows, for instance because there is no leader: try again.",
          },
          reason: { type: "string", description: "Only if `ttl_ms` is null: why." },
        },
      },
    },
  }),
} as const;

const refused = {
  description:
    "A message was refused, or the wait for a lock has failed. The connection stays open.",
  type: "object",
  required: ["kind", "id", "code", "detail"],
  properties: {
    kind: kind("error"),
    id: { ...id, type: ["string", "null"], description: "The id in that message, if it has one." },
    code: { type: "string", description: "As in the errors of all other routes." },
    detail: { type: "string", description: "What is wrong and what is allowed." },
    reason: { type: "string", description: "Present only if the code has several causes." },
  },
} as const;

const reason = { type: "string" } as const;

const unavailable = {
  description:
    "The watch has ended or did not begin: this node can't serve it now. Try again, or use another node.",
  ...answerOf({ kind: kind("unavailable"), id, reason }),
} as const;

/** What a node answers to a message. Whatever else a watch is told is shared with `/api/watch`. */
export type SocketAnswer =
  | FromSchema<typeof opened>
  | FromSchema<typeof claimed>
  | FromSchema<typeof canceled>
  | FromSchema<typeof unavailable>
  | FromSchema<typeof renewed>
  | FromSchema<typeof refused>;

export type RenewedLeaseBody = FromSchema<typeof renewed>["leases"][number];

const revision = { type: "integer" } as const;

/** What a node can send. */
export const socketMessageSchema = {
  oneOf: [
    opened,
    {
      description: "The events of one revision.",
      ...answerOf({ kind: kind("events"), id, ...watchMessageSchema.properties }),
    },
    {
      description:
        "Every event up to `revision` has been sent. One comes when the watch is up to date, and at the latest after " +
        "ten quiet seconds.",
      ...answerOf({ kind: kind("mark"), id, revision }),
    },
    {
      description:
        "Why there is no mark now, for instance because this node has lost its cluster. Events follow when they can.",
      ...answerOf({ kind: kind("waiting"), id, reason }),
    },
    {
      description:
        "The watch has ended: its next events are no longer kept, or are not shown to this caller for the reason given.",
      ...withOptional({ reason }, { kind: kind("compacted"), id, oldest_revision: revision }),
    },
    unavailable,
    canceled,
    claimed,
    renewed,
    refused,
  ],
} as const;

export const socketSchema = {
  tags: ["keys"],
  summary: "Open a WebSocket for watches, lease renewals and waiting for locks.",
  description: `Every message is a JSON text with a \`kind\`. A client can send:

- \`{"kind":"watch","id":"w1","prefix":"config/"}\` opens a watch, with the fields of \`GET /api/watch\`. The client
  chooses the \`id\`, which all messages of the watch have.
- \`{"kind":"cancel","id":"w1"}\` ends it.
- \`{"kind":"mark","id":"w1"}\` asks for a mark.
- \`{"kind":"renew","leases":["1099511627777"]}\` renews up to ${RENEWED_PER_MESSAGE_MAX} leases.
- \`{"kind":"acquire","id":"l1","name":"backup","lease":"1099511627777"}\` waits for a lock; \`cancel\` leaves the queue.

\`x-client-messages\` has their schemas. After a break, open the watch again with the \`revision\` after the last one that
\`opened\`, \`mark\` or \`events\` without \`more\` has named: nothing is missed, and nothing comes twice.

A wrong message gets an \`error\`. The node closes the connection with 1001 when it stops, with 1008 if a message is no
JSON or a hundred in a row are refused, and with 1009 if a message has more than 64 KiB. A node without \`--id\` passes
the WebSocket on to a member. It closes with 1001 if that member fails, and with 1013 after an \`error\` if it reaches
none.`,
  "x-client-messages": socketRequestSchemas,
  response: {
    101: {
      description: "The connection is now a WebSocket. The node sends JSON texts of these forms.",
      content: { "application/json": { schema: socketMessageSchema } },
    },
    426: { ...problemResponses["4xx"], description: "The request is not a WebSocket handshake." },
    ...problemResponses,
  },
} as const;
