/** Clients of the etcd API that record what they see: a few who contend for keys, and watchers. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Client, connectivityState, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { loadSync, type MethodDefinition, type ServiceDefinition } from "@grpc/proto-loader";
import type {
  ClientHistory,
  OperationInput,
  OperationOutput,
  SeenRecord,
} from "../src/raft/client-history.ts";

const PROTO = fileURLToPath(new URL("../../packages/etcd/proto", import.meta.url));
const API = loadSync("rpc.proto", { includeDirs: [PROTO], longs: Number, defaults: true });
const PATIENCE_MS = 3_000;
/** Canceled, too late, internal and unavailable. A fault explains no other status. */
const FAULT_CODES = [1, 4, 13, 14];

interface KeyValue {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly version: number;
  readonly modRevision: number;
}

/** The fields of all answers that these clients read. */
interface Answer {
  readonly header: { readonly revision: number };
  readonly kvs: readonly KeyValue[];
  readonly deleted: number;
  readonly succeeded: boolean;
  readonly responses: readonly { readonly responseRange: Answer }[];
  readonly TTL: number;
  readonly watchId: number;
  readonly canceled: boolean;
  readonly events: readonly { readonly type: number; readonly kv: KeyValue }[];
}

function methodOf(service: string, name: string) {
  const { path, requestSerialize, responseDeserialize } = (
    API[`etcdserverpb.${service}`] as ServiceDefinition
  )[name] as MethodDefinition<object, Answer>;
  return [path, requestSerialize, responseDeserialize] as const;
}

export function connect(address: string): Client {
  const backoff = {
    "grpc.initial_reconnect_backoff_ms": 100,
    "grpc.max_reconnect_backoff_ms": 200,
  };
  return new Client(address, credentials.createInsecure(), {
    ...backoff,
    "grpc.enable_retries": 0,
  });
}

function call(client: Client, name: string, request: object, service = "KV"): Promise<Answer> {
  const options = { deadline: Date.now() + PATIENCE_MS };
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(...methodOf(service, name), request, options, (error, answer) =>
      answer === undefined ? reject(error) : resolve(answer),
    );
  });
}

function recordOf({ kvs: [kv] }: Answer): SeenRecord {
  return {
    value: kv?.value.toString(),
    version: kv?.version ?? 0,
    modRevision: kv?.modRevision ?? 0,
  };
}

async function execute(
  client: Client,
  name: string,
  input: OperationInput,
): Promise<OperationOutput> {
  const key = Buffer.from(name);
  const put = { key, value: Buffer.from("value" in input ? input.value : "") };
  if (input.kind === "get") {
    const answer = await call(client, "Range", { key });
    return { kind: "get", revision: answer.header.revision, record: recordOf(answer) };
  }
  if (input.kind === "delete") {
    const { deleted: count, header } = await call(client, "DeleteRange", { key });
    return { kind: "delete", revision: header.revision, count };
  }
  if (input.kind !== "compare-and-set")
    return { kind: "put", revision: (await call(client, "Put", put)).header.revision };
  const { header, responses, succeeded } = await call(client, "Txn", {
    compare: [{ key, version: input.expectedVersion }],
    success: [{ requestPut: put }, { requestRange: { key } }],
    failure: [{ requestRange: { key } }],
  });
  const current = recordOf(responses.at(-1)?.responseRange as Answer);
  return { kind: input.kind, revision: header.revision, succeeded, current };
}

function isConnected(client: Client): boolean {
  return client.getChannel().getConnectivityState(true) === connectivityState.READY;
}

/** Undefined if there is no answer. On the wire, a stream with one renewal is like any other call. */
export async function attemptLease(
  client: Client,
  name: "LeaseGrant" | "LeaseRevoke" | "LeaseKeepAlive" | "LeaseTimeToLive",
  request: { readonly ID: number; readonly TTL?: number },
): Promise<{ readonly TTL: number } | undefined> {
  if (!isConnected(client)) return sleep(5, undefined);
  return await call(client, name, request, "Lease").catch((thrown: ServiceError) => {
    assert.ok(FAULT_CODES.includes(thrown.code), `${name} of lease ${request.ID}: ${thrown}`);
    return undefined;
  });
}

/** Records one operation, unless the client has no connection. */
export async function attempt(
  history: ClientHistory,
  { client, number }: { readonly client: Client; readonly number: number },
  key: string,
  input: OperationInput,
): Promise<OperationOutput | undefined> {
  if (!isConnected(client)) return sleep(5, undefined);
  const operation = history.invoke(number, key, input);
  try {
    history.complete(operation, await execute(client, key, input));
  } catch (thrown) {
    const { code, details } = thrown as ServiceError;
    assert.ok(FAULT_CODES.includes(code), String(thrown));
    // A member that refuses a stream promises that it has not executed the call.
    if (input.kind === "get" || /refused/i.test(details)) history.withdraw(operation);
  }
  return operation.output;
}

/** Watches all keys, moves on to the next member when its stream ends, and keeps asking for progress. */
export class Watcher {
  /** The only event of each revision from 2 on, as `key=value` or, for a deletion, `key`. */
  readonly events: string[] = [];
  readonly counts = { streams: 0, progress: 0 };
  readonly ended: Promise<void>;
  #stop = (): void => {};
  #isStopping = false;

  constructor(clients: readonly Client[]) {
    this.ended = (async () => {
      while (!this.#isStopping)
        await this.#follow(clients[this.counts.streams++ % clients.length] as Client);
    })();
    this.ended.catch(() => {});
  }

  get revision(): number {
    return this.events.length + 1;
  }

  stop(): Promise<void> {
    this.#isStopping = true;
    this.#stop();
    return this.ended;
  }

  async #follow(client: Client): Promise<void> {
    const metadata = new Metadata();
    metadata.set("hasleader", "true");
    const stream = client.makeBidiStreamRequest(...methodOf("Watch", "Watch"), metadata);
    const all = Buffer.of(0);
    stream.write({ createRequest: { key: all, rangeEnd: all, startRevision: this.revision + 1 } });
    const asking = setInterval(() => stream.write({ progressRequest: {} }), 100);
    this.#stop = () => stream.cancel();
    try {
      for await (const answer of stream) this.#take(answer);
    } catch (thrown) {
      if (thrown instanceof assert.AssertionError) throw thrown;
    } finally {
      clearInterval(asking);
      stream.on("error", () => {}).cancel();
    }
    await sleep(20);
  }

  #take({ canceled, events, header, watchId }: Answer): void {
    assert.ok(!canceled, "the watch was canceled");
    for (const { kv, type } of events) {
      assert.equal(
        kv.modRevision,
        this.revision + 1,
        "an event is missing, repeated or out of order",
      );
      this.events.push(type === 0 ? `${kv.key}=${kv.value}` : `${kv.key}`);
    }
    if (watchId !== -1) return;
    assert.equal(header.revision, this.revision, "the progress is not that of the events");
    this.counts.progress++;
  }
}
