import { connect } from "node:net";
import { GrpcConnection, requestHead, statusIn, unaryCall } from "@caucus/grpc/internal";
import { message } from "../product/etcd-calls.ts";
import { Fields } from "./fields.ts";

/** The window up to which Go's client of gRPC grows. */
const WINDOW_BYTES: number = 16 * 1_024 * 1_024;
const TARGET = { authority: "bench", usesTls: false } as const;
const HEADS: Readonly<Record<"Put" | "Range" | "DeleteRange" | "Txn", Uint8Array>> = {
  Put: requestHead(TARGET, "/etcdserverpb.KV/Put"),
  Range: requestHead(TARGET, "/etcdserverpb.KV/Range"),
  DeleteRange: requestHead(TARGET, "/etcdserverpb.KV/DeleteRange"),
  Txn: requestHead(TARGET, "/etcdserverpb.KV/Txn"),
};

/** One connection to the etcd API on loopback, for any number of calls with answers of any size. */
export class KvClient implements Disposable {
  readonly #connection: GrpcConnection;

  constructor(port: number) {
    this.#connection = new GrpcConnection(connect({ host: "127.0.0.1", port, noDelay: true }), {
      streamWindowBytes: WINDOW_BYTES,
      pacer: { allowance: () => Infinity, spent() {}, wait: (resume) => void setImmediate(resume) },
    });
  }

  call(method: keyof typeof HEADS, request: Uint8Array): Promise<Uint8Array> {
    return unaryCall(this.#connection, HEADS[method], request, { answerBytesMax: Infinity });
  }

  /** For an answer without repeated fields. */
  async ask(method: keyof typeof HEADS, request: Uint8Array): Promise<Fields> {
    return new Fields().read(await this.call(method, request));
  }

  /** Creates a watch, and gives each of its messages to `take` until that returns true. */
  watch(create: Uint8Array, take: (answer: Uint8Array) => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const stream = this.#connection.open(requestHead(TARGET, "/etcdserverpb.Watch/Watch"));
      if (stream === undefined) throw new Error("the connection takes no calls");
      stream.listen({
        reserve: () => true,
        message(answer) {
          try {
            if (!take(answer)) return;
            resolve();
          } catch (error) {
            reject(error);
          }
          stream.reset();
        },
        ended: (trailers) => reject(new Error(`a watch ended: ${statusIn(trailers)?.message}`)),
        closed: () => reject(new Error("the stream of a watch was closed")),
      });
      stream.send([message(create)]);
    });
  }

  [Symbol.dispose](): void {
    this.#connection.destroy();
  }
}

/** A transaction of puts, each of which is a `message(key, value)`. */
export function transactionOf(puts: readonly Uint8Array[]): Buffer {
  return Buffer.concat(puts.map((put) => message(undefined, message(undefined, put))));
}
