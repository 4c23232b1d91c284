/** Sends requests to the JSON gateway of etcd, and puts its answers into the terms of Caucus. */
import { isUtf8 } from "node:buffer";
import type { TxnBody, TxnRecordBody } from "@caucus/api";
import { assert } from "@caucus/base";
import { FIRST_KEY, requestOf, TO_THE_END } from "./etcd-request.ts";
import type {
  Answer,
  Branch,
  Event,
  EventRecord,
  Operation,
  Refusal,
  Result,
  Step,
  Store,
} from "./step.ts";

/** The gateway leaves out fields that are 0, false or empty, and writes 64-bit numbers as text. */
interface EtcdRecord {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision: string;
  readonly version?: string;
  readonly lease?: string;
}

/** The answer to any request or operation. Each kind has some of the fields. */
interface EtcdResult {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly EtcdRecord[];
  readonly count?: string;
  readonly prev_kv?: EtcdRecord;
  readonly deleted?: string;
  readonly prev_kvs?: readonly EtcdRecord[];
  readonly succeeded?: boolean;
  /** Each has one field, whose name says the kind of the operation. */
  readonly responses?: readonly Readonly<Record<string, EtcdResult>>[];
}

interface EtcdEvent {
  readonly type?: "DELETE";
  readonly kv: EtcdRecord;
  readonly prev_kv?: EtcdRecord;
}

const REFUSALS: Readonly<Record<string, Refusal>> = {
  "etcdserver: mvcc: required revision has been compacted": "compacted",
  "etcdserver: mvcc: required revision is a future revision": "future revision",
  "etcdserver: duplicate key given in txn request": "duplicate key",
  "etcdserver: key not found": "missing key",
  "etcdserver: requested lease not found": "unknown lease",
  "etcdserver: lease already exists": "lease exists",
};

/** `url`: where etcd serves its clients. */
export function etcdStore(url: string): Store {
  return {
    async send(step) {
      const { body, path } = requestOf(step);
      const response = await post(url + path, body);
      const answer = (await response.json()) as object;
      if (response.ok) return answerOf(step, answer as EtcdResult);
      const { error } = answer as { readonly error: string };
      const reason = REFUSALS[error];
      assert(reason !== undefined, `etcd refused ${JSON.stringify(step)}: ${error}`);
      return { kind: "refused", reason };
    },
    events: (first, last) => readEvents(url, first, last),
  };
}

function post(url: string, body: object): Promise<Response> {
  return fetch(url, { method: "POST", body: JSON.stringify(body) });
}

function answerOf(step: Step, answer: EtcdResult): Answer {
  const revision = step.kind === "grant" ? undefined : Number(answer.header.revision);
  const done = { kind: "done", revision } as const;
  if (step.kind === "txn") return { ...done, ...branchOf(step.body, answer) };
  if (step.kind !== "alone") return { ...done, succeeded: true, results: [] };
  const result = resultOf(step.operation, answer);
  return { ...done, succeeded: true, results: [isList(step.operation) ? listed(result) : result] };
}

function isList({ key, op }: Operation): boolean {
  return op === "get" && key === undefined;
}

/** Leaves out what a list of Caucus does not say: how much the limit has cut off. */
function listed({ count, op, records }: Result): Result {
  const isCut = records.length > 0 && records.length !== count;
  return {
    op,
    count: isCut ? undefined : count,
    records,
  };
}

function branchOf(body: TxnBody, { responses = [], succeeded = false }: EtcdResult): Branch {
  const operations = (succeeded ? body.success : body.failure) ?? [];
  return {
    succeeded,
    results: operations.map((operation, place) => {
      const [result] = Object.values(responses[place] ?? {});
      assert(result !== undefined, `etcd did not answer operation ${place}`);
      return resultOf(operation, result);
    }),
  };
}

function resultOf(operation: Operation, result: EtcdResult): Result {
  const { count = "0", deleted = "0", kvs = [], prev_kv: previous, prev_kvs = [] } = result;
  const { op, returns } = operation;
  switch (op) {
    case "get": {
      const value = returns === "keys" ? { value: undefined } : {};
      const records = kvs.map((record) => ({ ...entryOf(record), ...value }));
      return { op, count: Number(count), records };
    }
    case "put":
      return { op, count: 1, records: previous === undefined ? [] : [entryOf(previous)] };
    case "delete":
      return { op, count: Number(deleted), records: prev_kvs.map(entryOf) };
    case "txn": {
      const txn = branchOf(operation.txn as TxnBody, result);
      return { op, count: txn.results.length, records: [], txn };
    }
  }
}

function entryOf(record: EtcdRecord): TxnRecordBody {
  return { ...keyOf(record), ...recordOf(record) };
}

function keyOf({ key }: EtcdRecord): Pick<Event, "key" | "key_encoding"> {
  const { encoding, value } = textOf(key);
  return { key: value, key_encoding: encoding };
}

function recordOf(record: EtcdRecord): EventRecord {
  return {
    ...textOf(record.value ?? ""),
    create_revision: Number(record.create_revision),
    mod_revision: Number(record.mod_revision),
    version: Number(record.version),
    lease: record.lease ?? "0",
  };
}

function textOf(base64Text: string): { value: string; encoding: "utf-8" | "base64" } {
  const bytes = Buffer.from(base64Text, "base64");
  return isUtf8(bytes)
    ? { value: bytes.toString(), encoding: "utf-8" }
    : { value: base64Text, encoding: "base64" };
}

async function readEvents(url: string, first: number, last: number): Promise<readonly Event[]> {
  const all = { key: FIRST_KEY, range_end: TO_THE_END, start_revision: first, prev_kv: true };
  const { body } = await post(`${url}/v3/watch`, { create_request: all });
  const events: EtcdEvent[] = [];
  let rest = "";
  // Leaving the loop ends the watch.
  for await (const piece of (body as ReadableStream<Uint8Array>).pipeThrough(
    new TextDecoderStream(),
  )) {
    const lines = (rest + piece).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const { result } = JSON.parse(line) as { result: { events?: readonly EtcdEvent[] } };
      events.push(...(result.events ?? []));
    }
    if (Number(events.at(-1)?.kv.mod_revision) >= last) break;
  }
  return events.map(({ kv, prev_kv: previous, type }) => ({
    type: type === "DELETE" ? "delete" : "put",
    ...keyOf(kv),
    revision: Number(kv.mod_revision),
    record: type === "DELETE" ? undefined : recordOf(kv),
    previous: previous === undefined ? undefined : recordOf(previous),
  }));
}
