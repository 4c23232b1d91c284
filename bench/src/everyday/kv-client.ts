import { connect } from "node:net";
import { GrpcConnection, requestHead, unaryCall } from "@caucus/grpc/internal";
import { message } from "../product/etcd-calls.ts";
import { Fields } from "./fields.ts";

const TARGET = { authority: "bench", usesTls: false } as const;
const HEADS: Readonly<Record<"Put" | "Range" | "DeleteRange" | "Txn", Uint8Array>> = {
  Put: requestHead(TARGET, "/etcdserverpb.KV/Put"),
  Range: requestHead(TARGET, "/etcdserverpb.KV/Range"),
  DeleteRange: requestHead(TARGET, "/etcdserverpb.KV/DeleteRange"),
  Txn: requestHead(TARGET, "/etcdserverpb.KV/Txn"),
};

/** One connection to the etcd API on loopback, for any number of calls at once. */
export class KvClient implements Disposable {
  readonly #connection: GrpcConnection;

  constructor(port: number) {
    this.#connection = new GrpcConnection(connect({ host: "127.0.0.1", port, noDelay: true }), {});
  }

  call(method: keyof typeof HEADS, request: Uint8Array): Promise<Uint8Array> {
    return unaryCall(this.#connection, HEADS[method], request, { answerBytesMax: Infinity });
  }

  /** For an answer without repeated fields. */
  async ask(method: keyof typeof HEADS, request: Uint8Array): Promise<Fields> {
    return new Fields().read(await this.call(method, request));
  }

  [Symbol.dispose](): void {
    this.#connection.destroy();
  }
}

/** A transaction of puts, each of which is a `message(key, value)`. */
export function transactionOf(puts: readonly Uint8Array[]): Buffer {
  return Buffer.concat(puts.map((put) => message(undefined, message(undefined, put))));
}
