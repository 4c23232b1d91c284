import { CaucusError } from "@caucus/base";
import type { CallStream, GrpcConnection } from "@caucus/grpc";
import type { MethodDefinition } from "../messages/method-definition.ts";
import { connectionBroke, errorInTrailers, notANode } from "./grpc-status.ts";
import { decodeMessage, tooLarge } from "./wire-rules.ts";

/** None of these is called within a method of the call. */
export interface ReplyListener<Reply> {
  /** The callee has accepted the call. */
  opened?(): void;
  message(reply: Reply): void;
  /** The last thing that the listener hears, unless it has cancelled the call. The error names the address. */
  ended(error: CaucusError | undefined): void;
}

export interface ClientCallParts<Request, Reply> {
  readonly method: MethodDefinition<Request, Reply>;
  readonly listener: ReplyListener<Reply>;
  readonly address: string;
  readonly messageBytesMax: number;
  /** Called once, when the call has ended or was cancelled. */
  readonly released: () => void;
}

/** A call to another node. It may be written to while its connection is being made. */
export class ClientCall<Request, Reply> {
  readonly path: string;
  readonly #parts: ClientCallParts<Request, Reply>;
  #connection: GrpcConnection | undefined;
  #stream: CallStream | undefined;
  /** What was written before there was a stream: a first message, and perhaps the end. */
  #early: (() => void)[] = [];
  #isOver: boolean = false;
  #isCancelled: boolean = false;

  constructor(parts: ClientCallParts<Request, Reply>) {
    this.path = parts.method.path;
    this.#parts = parts;
  }

  /** The bytes of messages that the socket has not taken yet. Infinite while none can be sent. */
  get unsentBytes(): number {
    return this.#stream?.unsentBytes ?? Number.POSITIVE_INFINITY;
  }

  /** `taken` is called once the socket has the message, unless the call fails first. */
  write(request: Request, taken?: () => void): void {
    this.writeEncoded([this.#parts.method.requestSerialize(request)], taken);
  }

  /** The same for the pieces of an encoded message. They are not copied, so they must not change. */
  writeEncoded(pieces: readonly Uint8Array[], taken?: () => void): void {
    if (this.#isOver) return;
    const { address, messageBytesMax } = this.#parts;
    if (pieces.reduce((bytes, { length }) => bytes + length, 0) > messageBytesMax) {
      this.fail(at(address, tooLarge(messageBytesMax)));
    } else if (this.#stream === undefined) this.#early.push(() => this.writeEncoded(pieces, taken));
    else {
      this.#stream.send(
        pieces,
        taken && {
          taken: (isSent) => {
            if (isSent && !this.#isOver) taken();
          },
        },
      );
    }
  }

  /** Call after a batch, which then does not wait for another turn of the event loop. */
  flush(): void {
    this.#connection?.flush();
  }

  /** Like `write()` and then `flush()`, for less. */
  sendNow(write: () => void): void {
    if (this.#connection === undefined) write();
    else this.#connection.sendNow(write);
  }

  /** Says that no further message follows. */
  end(): void {
    if (this.#stream === undefined) this.#early.push(() => this.end());
    else this.#stream.finish();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#release();
  }

  /** Ends the call for a reason that lies outside of its stream. */
  fail(error: CaucusError): void {
    if (this.#isOver) return;
    this.#release();
    queueMicrotask(() => this.#tell(error));
  }

  /** For the connection, once it stands. */
  begin(connection: GrpcConnection, stream: CallStream): void {
    const { address, listener, messageBytesMax, method } = this.#parts;
    this.#connection = connection;
    this.#stream = stream;
    stream.listen({
      opened: (head) => {
        if (head.get(":status") === "200") listener.opened?.();
        else this.#finish(notANode(address));
      },
      reserve: (bytes) => {
        if (bytes > messageBytesMax) this.#finish(at(address, tooLarge(messageBytesMax)));
        return !this.#isOver;
      },
      message: (bytes, isCompressed) => {
        const reply = decodeMessage(method.responseDeserialize, bytes, isCompressed);
        if (reply instanceof CaucusError) this.#finish(notANode(address));
        else listener.message(reply);
      },
      ended: (trailers) => {
        // The stream needs no reset.
        this.#stream = undefined;
        this.#finish(trailers ? errorInTrailers(trailers, address) : connectionBroke(address));
      },
      closed: () => {
        if (!this.#isOver) this.#finish(connectionBroke(address, connection.failure));
      },
    });
    for (const write of this.#early.splice(0)) write();
  }

  #finish(error: CaucusError | undefined): void {
    if (this.#isOver) return;
    this.#release();
    this.#tell(error);
  }

  #tell(error: CaucusError | undefined): void {
    if (!this.#isCancelled) this.#parts.listener.ended(error);
  }

  #release(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#early = [];
    // A reset drops what is unsent, such as the last messages of a node that stops.
    if (this.#stream?.unsentBytes) this.flush();
    this.#stream?.reset();
    this.#stream = undefined;
    this.#parts.released();
  }
}

function at(address: string, { code, message }: CaucusError): CaucusError {
  return new CaucusError(code, `${address}: ${message}`);
}
