import type { ServerCall } from "../grpc/server-call.ts";
import type {
  ForwardedRepliesMessage,
  ForwardedReplyMessage,
  ForwardedWriteMessage,
  ForwardedWritesMessage,
} from "../messages/proto-types.ts";
import {
  type ForwardedReply,
  fromForwardedWriteMessage,
  toForwardedReplyMessage,
} from "./forwarded-write.ts";
import type { CallerProof, NodeCallHandler } from "./node-calls.ts";

type ForwardCall = ServerCall<ForwardedWritesMessage, ForwardedRepliesMessage>;

/** The server side of Cluster.Forward. Sends all replies of one turn of the event loop as one message. */
export class ForwardStream {
  readonly #call: ForwardCall;
  readonly #handler: NodeCallHandler;
  readonly #caller: CallerProof;
  #replies: ForwardedReplyMessage[] = [];
  #unanswered = 0;
  #isDraining: boolean = false;

  constructor(call: ForwardCall, handler: NodeCallHandler, caller: CallerProof) {
    this.#caller = caller;
    this.#call = call;
    this.#handler = handler;
  }

  serve(ended: () => void): void {
    this.#call.listen({
      message: ({ writes }) => this.#take(writes),
      ended: () => {
        this.#call.end();
        ended();
      },
    });
    // The caller sends no writes before this.
    this.#call.open();
  }

  #take(writes: readonly ForwardedWriteMessage[]): void {
    this.#unanswered += writes.length;
    for (const write of writes) {
      const answer = (reply: ForwardedReply): void => this.#reply(write.number, reply);
      this.#handler.forward(fromForwardedWriteMessage(write), answer, this.#caller);
    }
  }

  drain(): void {
    this.#isDraining = true;
    if (this.#unanswered + this.#replies.length === 0) this.#call.end();
  }

  #reply(number: number, reply: ForwardedReply): void {
    this.#unanswered--;
    this.#replies.push(toForwardedReplyMessage(number, reply));
    if (this.#replies.length > 1) return;
    // Raft answers a whole batch in one call, so a microtask is late enough to gather its replies.
    queueMicrotask(() => {
      const replies = this.#replies;
      this.#replies = [];
      this.#call.write({ replies });
      if (this.#isDraining && this.#unanswered === 0) this.#call.end();
      this.#call.flush();
    });
  }
}
