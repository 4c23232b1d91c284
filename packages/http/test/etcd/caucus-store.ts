/** Sends requests to a server of this package, each to the route that is made for it. */
import type {
  KeyBody,
  ListBody,
  ListEntryBody,
  ProblemBody,
  TxnAnswerBody,
  TxnRecordBody,
  WatchMessageBody,
} from "@caucus/api";
import { assert, SentEventReader } from "@caucus/base";
import type { Api, Reply } from "../api.ts";
import type { Answer, Event, Operation, Refusal, Result, Step, Store } from "./step.ts";

/** By `reason` or, if there is none, by `code`. */
const REFUSALS: Readonly<Record<string, Refusal>> = {
  compacted: "compacted",
  future_revision: "future revision",
  invalid_argument: "duplicate key",
  conflict: "missing key",
  unknown_lease: "unknown lease",
  lease_exists: "lease exists",
};

export function caucusStore(api: Api): Store {
  return {
    async send(step) {
      const reply = await sendStep(api, step);
      // A single key that does not exist is no refusal.
      const isMissing =
        reply.status === 404 && step.kind === "alone" && step.operation.op === "get";
      if (reply.status === 200 || isMissing) return answerOf(step, reply);
      const { code, detail, reason } = reply.json() as unknown as ProblemBody;
      const refusal = REFUSALS[reason ?? code];
      const isKnown = refusal !== "duplicate key" || detail.includes("can't write a key twice");
      assert(refusal !== undefined && isKnown, `${JSON.stringify(step)}: ${reply.text}`);
      return { kind: "refused", reason: refusal };
    },
    events: (first, last) => readEvents(api, first, last),
  };
}

function sendStep(api: Api, step: Step): Promise<Reply> {
  switch (step.kind) {
    case "txn":
      return api.post("/api/txn", step.body);
    case "alone":
      return sendAlone(api, step.operation);
    case "compact":
      return api.post("/api/kv/compact", { revision: step.revision });
    case "grant":
      return api.post("/api/leases", { id: step.lease, ttl_ms: 3_600_000 });
    case "revoke":
      return api.send("DELETE", `/api/leases/${step.lease}`);
  }
}

function sendAlone(api: Api, operation: Operation): Promise<Reply> {
  const { encoding = "utf-8", from, key, lease, limit, op, prefix, revision, to } = operation;
  const path = `/api/kv/${encodeURIComponent(key ?? "")}`;
  switch (op) {
    case "put": {
      const value = Buffer.from(operation.value ?? "", encoding);
      return api.send("PUT", `${path}${queryOf({ lease })}`, {}, value);
    }
    case "get": {
      const headers = { accept: "application/json" };
      if (key !== undefined) return api.get(`${path}${queryOf({ revision })}`, headers);
      const { returns } = operation;
      const only = { keys_only: returns === "keys", count_only: returns === "count" };
      return api.get(`/api/kv${queryOf({ prefix, from, to, limit, revision, ...only })}`, headers);
    }
    default:
      return api.send("DELETE", path);
  }
}

function queryOf(fields: Readonly<Record<string, string | number | boolean | undefined>>): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) query.set(name, String(value));
  }
  return `?${query}`;
}

function answerOf(step: Step, reply: Reply): Answer {
  const { revision } = reply.json() as { readonly revision?: number };
  if (step.kind === "txn") {
    const { results, succeeded } = reply.json() as unknown as TxnAnswerBody;
    return { kind: "done", revision, succeeded, results: results as readonly Result[] };
  }
  const results = step.kind === "alone" ? [resultOf(step.operation, reply)] : [];
  const latest = reply.headers["caucus-revision"] ?? revision;
  return {
    kind: "done",
    revision: latest === undefined ? undefined : Number(latest),
    succeeded: true,
    results,
  };
}

function resultOf({ key, op, returns }: Operation, reply: Reply): Result {
  const body: unknown = reply.json();
  if (op === "put") return { op, count: 1, records: [] };
  if (op === "delete") return { op, count: (body as { deleted: number }).deleted, records: [] };
  if (key !== undefined) {
    const records = reply.status === 404 ? [] : [recordOf(body as KeyBody)];
    return { op, count: records.length, records };
  }
  const { count, entries, more } = body as ListBody;
  const records = entries.map((entry) => recordOf(entry, returns !== "keys"));
  return { op, count: count ?? (more ? undefined : entries.length), records };
}

/** A list names a lease only if there is one, and leaves the values empty if only keys are asked for. */
function recordOf(body: ListEntryBody | KeyBody, hasValue = true): TxnRecordBody {
  const { value, ...rest } = body;
  const key_encoding = ("key_encoding" in body && body.key_encoding) || "utf-8";
  const lease = ("lease" in body && body.lease) || "0";
  return { ...rest, ...(hasValue ? { value } : {}), key_encoding, lease };
}

async function readEvents(api: Api, first: number, last: number): Promise<readonly Event[]> {
  const reply = await api.server.inject({
    url: `/api/watch?revision=${first}&prev_kv=true`,
    payloadAsStream: true,
  });
  const reader = new SentEventReader();
  const messages: WatchMessageBody[] = [];
  for await (const piece of reply.stream().setEncoding("utf8")) {
    const unnamed = reader.read(piece).filter(({ name }) => name === "");
    messages.push(...unnamed.map(({ data }) => data as unknown as WatchMessageBody));
    if ((messages.at(-1)?.revision ?? 0) >= last) break;
  }
  reply.raw.res.destroy();
  return messages.flatMap(({ events, revision }) =>
    events.map(({ previous, record, type, ...key }) => ({
      ...key,
      type: type === "put" ? "put" : "delete",
      revision,
      record: record ?? undefined,
      previous: previous ?? undefined,
    })),
  );
}
