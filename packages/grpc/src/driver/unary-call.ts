import { ERRORS } from "../wire/frames.ts";
import { type CallStatus, STATUS_CODES, statusIn } from "../wire/metadata.ts";
import type { GrpcConnection } from "./grpc-connection.ts";

/** A call that has ended with a status other than `ok`, or whose answer was too large. */
export class CallError extends Error {
  readonly status: number;

  constructor({ code, message }: CallStatus) {
    super(message);
    this.status = code;
  }
}

export interface UnaryOptions {
  readonly answerBytesMax: number;
  /** Cancels the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends one message after a `requestHead`, and resolves with the only message of the answer. Rejects with
 * CallError for a status, and with another Error if there was none.
 */
export function unaryCall(
  connection: GrpcConnection,
  head: Uint8Array,
  request: Uint8Array,
  { answerBytesMax, signal }: UnaryOptions,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const stream = connection.open(head);
    if (stream === undefined) throw new Error("the connection takes no calls");
    let answer: Uint8Array | undefined;
    const fail = (error: unknown): void => {
      reject(error);
      stream.reset();
    };
    const abort = (): void => fail(signal?.reason);
    signal?.addEventListener("abort", abort);
    stream.listen({
      reserve(bytes) {
        if (bytes <= answerBytesMax) return true;
        const message = `the answer has more than ${answerBytesMax} bytes`;
        fail(new CallError({ code: STATUS_CODES.resourceExhausted, message }));
        return false;
      },
      message(bytes, isCompressed) {
        if (isCompressed || answer) fail(new Error("the answer is not one uncompressed message"));
        answer = bytes;
      },
      ended(trailers) {
        const status = statusIn(trailers);
        if (status !== undefined && status.code !== STATUS_CODES.ok) reject(new CallError(status));
        else if (status !== undefined && answer !== undefined) resolve(answer);
        else reject(new Error("the answer is not that of a gRPC server"));
      },
      closed(code) {
        signal?.removeEventListener("abort", abort);
        const reset = code === ERRORS.refusedStream ? "refused" : `reset with code ${code}`;
        const lost = connection.failure ?? "the connection was closed";
        reject(new Error(code === undefined ? lost : `the call was ${reset}`));
      },
    });
    stream.send([request]);
    stream.finish();
  });
}
