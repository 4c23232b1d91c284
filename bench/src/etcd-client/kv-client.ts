import { connect } from "node:net";
import { type CallStream, GrpcConnection, requestHead, unaryCall } from "@caucus/grpc";
import { message } from "./etcd-calls.ts";
import { Fields } from "./fields.ts";

const TARGET = { authority: "bench", usesTls: false } as const;
const SERVICES = {
  Put: "KV",
  Range: "KV",
  DeleteRange: "KV",
  Txn: "KV",
  Compact: "KV",
  Watch: "Watch",
  LeaseGrant: "Lease",
  LeaseKeepAlive: "Lease",
  LeaseRevoke: "Lease",
  HashKV: "Maintenance",
  Status: "Maintenance",
} as const;
type Method = keyof typeof SERVICES;
const HEADS = Object.fromEntries(
  Object.entries(SERVICES).map(([method, service]) => [
    method,
    requestHead(TARGET, `/etcdserverpb.${service}/${method}`),
  ]),
) as Readonly<Record<Method, Uint8Array>>;

/** One connection to the etcd API on loopback, for any number of calls at once. */
export class KvClient implements Disposable {
  readonly #connection: GrpcConnection;

  constructor(port: number) {
    this.#connection = new GrpcConnection(connect({ host: "127.0.0.1", port, noDelay: true }), {});
  }

  call(method: Method, request: Uint8Array): Promise<Uint8Array> {
    return unaryCall(this.#connection, HEADS[method], request, { answerBytesMax: Infinity });
  }

  /** For an answer without repeated fields. */
  async ask(method: Method, request: Uint8Array): Promise<Fields> {
    return new Fields().read(await this.call(method, request));
  }

  /** Undefined if the connection is closed. */
  open(method: Method): CallStream | undefined {
    return this.#connection.open(HEADS[method]);
  }

  [Symbol.dispose](): void {
    this.#connection.destroy();
  }
}

/** A transaction of puts, each of which is a `message(key, value)`. */
export function transactionOf(puts: readonly Uint8Array[]): Buffer {
  return Buffer.concat(puts.map((put) => message(undefined, message(undefined, put))));
}
