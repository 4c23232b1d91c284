import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  constants,
  type IncomingHttpHeaders,
} from "node:http2";
import { CaucusError } from "@caucus/base";
import type { MethodDefinition } from "../messages/method-definition.ts";
import { framed, isTooLarge, MessageReader, tooLarge } from "./framing.ts";
import { connectionBroke, errorInTrailers, GRPC_TYPE, notANode } from "./grpc-status.ts";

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
  readonly #parts: ClientCallParts<Request, Reply>;
  #stream: ClientHttp2Stream | undefined;
  #reader: MessageReader<Reply> | undefined;
  /** What was written before there was a stream: a first message, and perhaps the end. */
  #early: ((stream: ClientHttp2Stream) => void)[] = [];
  #isOver: boolean = false;
  #isCancelled: boolean = false;

  constructor(parts: ClientCallParts<Request, Reply>) {
    this.#parts = parts;
  }

  /** `taken` is called once the socket has the message, unless the call fails first. */
  write(request: Request, taken?: () => void): void {
    this.writeFramed(framed(this.#parts.method.requestSerialize(request)), taken);
  }

  /** The same for a message that is encoded already. */
  writeFramed(message: Buffer, taken?: () => void): void {
    if (this.#isOver) return;
    const { address, messageBytesMax } = this.#parts;
    if (isTooLarge(message, messageBytesMax)) this.fail(at(address, tooLarge(messageBytesMax)));
    else if (this.#stream === undefined) this.#early.push(() => this.writeFramed(message, taken));
    else {
      this.#stream.write(message, (error) => {
        if (!error && !this.#isOver) taken?.();
      });
    }
  }

  /** Says that no further message follows. */
  end(): void {
    if (this.#stream === undefined) this.#early.push((stream) => stream.end());
    else this.#stream.end();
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
  begin(session: ClientHttp2Session): void {
    const { address, listener, messageBytesMax, method } = this.#parts;
    const headers = { ":method": "POST", ":path": method.path, "content-type": GRPC_TYPE };
    const stream = session.request({ ...headers, te: "trailers" });
    this.#stream = stream;
    let trailers: IncomingHttpHeaders | undefined;
    stream.on("response", (head) => {
      if (head["grpc-status"] !== undefined) this.#finish(errorInTrailers(head, address));
      else if (head[":status"] !== 200) this.#finish(notANode(address));
      else if (!this.#isOver) listener.opened?.();
    });
    stream.on("trailers", (received) => {
      trailers = received;
    });
    const ended = (): void =>
      this.#finish(trailers ? errorInTrailers(trailers, address) : connectionBroke(address));
    stream.on("end", ended).on("error", ended).on("close", ended);
    this.#reader = new MessageReader(stream, messageBytesMax, {
      decode: method.responseDeserialize,
      take: (reply) => listener.message(reply),
      fail: (error) =>
        this.#finish(error.code === "overloaded" ? at(address, error) : notANode(address)),
    });
    for (const write of this.#early.splice(0)) write(stream);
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
    this.#reader?.stop();
    // Not within a callback of the stream, where nghttp2 may be about to free it.
    const stream = this.#stream;
    if (stream !== undefined) setImmediate(() => stream.close(constants.NGHTTP2_CANCEL));
    this.#parts.released();
  }
}

function at(address: string, { code, message }: CaucusError): CaucusError {
  return new CaucusError(code, `${address}: ${message}`);
}
