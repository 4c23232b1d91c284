/**
 * The server side of the Cluster service: checks each request and passes it to the NodeCallHandler.
 */

import { CaucusError } from "@caucus/base";
import {
  type handleBidiStreamingCall,
  type handleUnaryCall,
  Metadata,
  type ServerDuplexStream,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { toStatus } from "../grpc/grpc-status.ts";
import type {
  AdminReplyMessage,
  AdminRequestMessage,
  BootstrapPromiseMessage,
  DoneMessage,
  ForwardedRepliesMessage,
  ForwardedReplyMessage,
  ForwardedWriteMessage,
  ForwardedWritesMessage,
  IdentifyRequestMessage,
  IdentityMessage,
  JoinReplyMessage,
  JoinRequestMessage,
  PromiseNameMessage,
  PromiseReplyMessage,
} from "../grpc/proto-types.ts";
import { checkIdentity } from "../grpc/protocol.ts";
import type { CallGuard } from "./call-guard.ts";
import {
  type ForwardedReply,
  fromForwardedWriteMessage,
  toForwardedReplyMessage,
} from "./forwarded-write.ts";
import {
  fromJoinMessage,
  fromPromiseMessage,
  toAdminReplyMessage,
  toIdentityMessage,
  toJoinReplyMessage,
  toPromiseReplyMessage,
} from "./node-call-wire.ts";
import type { CallerProof, NodeCallHandler } from "./node-calls.ts";

export interface NodeCallServing {
  readonly implementation: UntypedServiceImplementation;
  /** Ends each forward stream once all its writes are answered. Resolves when no call is open. */
  drain(): Promise<void>;
}

/** `refused` is called for invalid requests, which no real member sends. */
export function serveNodeCalls(
  handler: NodeCallHandler,
  guard: CallGuard,
  refused: (why: string) => void,
): NodeCallServing {
  const open = new OpenCalls();
  const forwards = new ForwardStreams(handler, guard, open);
  return {
    implementation: implement(handler, guard, forwards, open, refused),
    drain: () => {
      forwards.drain();
      return open.ended();
    },
  };
}

/** Counts open calls, because Node 24 closes sessions without waiting for them. */
class OpenCalls {
  #count = 0;
  #waiting: (() => void)[] = [];

  begin(): void {
    this.#count++;
  }

  end(): void {
    this.#count--;
    if (this.#count > 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }

  ended(): Promise<void> {
    if (this.#count === 0) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}

function implement(
  handler: NodeCallHandler,
  guard: CallGuard,
  forwards: ForwardStreams,
  open: OpenCalls,
  refused: (why: string) => void,
): UntypedServiceImplementation {
  const unary = <Request, Reply>(method: (request: Request, call: object) => Promise<Reply>) =>
    answerUnary(method, open, refused);
  /** Returns `key` if the caller may speak in the name of that member. */
  const own = (call: object, what: string, key: string): string => {
    const refusal = guard.refusal(call, what, key);
    if (refusal !== undefined) throw refusal;
    return key;
  };
  return {
    Identify: unary<IdentifyRequestMessage, IdentityMessage>(async () =>
      toIdentityMessage(handler.identify()),
    ),
    Promise: unary<BootstrapPromiseMessage, PromiseReplyMessage>(async (message, call) => {
      const request = fromPromiseMessage(message);
      own(call, "Promise", request.asker);
      return toPromiseReplyMessage(await handler.prepareBootstrap(request));
    }),
    Withdraw: unary<PromiseNameMessage, DoneMessage>(async ({ asker, cluster }, call) => {
      await handler.abortBootstrap(
        own(call, "Withdraw", checkIdentity(asker, "asker")),
        checkIdentity(cluster, "cluster"),
      );
      return {};
    }),
    Invite: unary<PromiseNameMessage, DoneMessage>(async ({ asker, cluster }, call) => {
      await handler.commitBootstrap(
        own(call, "Invite", checkIdentity(asker, "asker")),
        checkIdentity(cluster, "cluster"),
      );
      return {};
    }),
    Join: unary<JoinRequestMessage, JoinReplyMessage>(async (message, call) => {
      const request = fromJoinMessage(message);
      own(call, "Join", request.member.key);
      return toJoinReplyMessage(await handler.join(request));
    }),
    Admin: unary<AdminRequestMessage, AdminReplyMessage>(async (request, call) =>
      toAdminReplyMessage(await handler.admin(request, guard.proofOf(call))),
    ),
    Forward: forwards.handle,
  };
}

function answerUnary<Request, Reply>(
  method: (request: Request, call: object) => Promise<Reply>,
  open: OpenCalls,
  refused: (why: string) => void,
): handleUnaryCall<Request, Reply> {
  return (call, respond) => {
    open.begin();
    // A method that throws is treated like one that rejects.
    const answering = new Promise<Reply>((resolve) => resolve(method(call.request, call)));
    answering
      .then(
        (reply) => respond(null, reply),
        (thrown: unknown) => {
          const { code, message } = CaucusError.from(thrown);
          if (code === "invalid_argument") refused(`an invalid request: ${message}`);
          respond(toStatus(thrown));
        },
      )
      .finally(() => open.end());
  };
}

type ForwardCall = ServerDuplexStream<ForwardedWritesMessage, ForwardedRepliesMessage>;

class ForwardStreams {
  readonly #handler: NodeCallHandler;
  readonly #guard: CallGuard;
  readonly #openCalls: OpenCalls;
  readonly #streams: Set<ForwardStream> = new Set();

  constructor(handler: NodeCallHandler, guard: CallGuard, open: OpenCalls) {
    this.#guard = guard;
    this.#handler = handler;
    this.#openCalls = open;
  }

  readonly handle: handleBidiStreamingCall<ForwardedWritesMessage, ForwardedRepliesMessage> = (
    call,
  ) => {
    const stream = new ForwardStream(call, this.#handler, this.#guard.proofOf(call));
    this.#streams.add(stream);
    this.#openCalls.begin();
    const close = (): void => {
      stream.close();
      if (this.#streams.delete(stream)) this.#openCalls.end();
    };
    call.on("cancelled", close);
    call.on("error", close);
    call.on("close", close);
    call.on("end", () => {
      close();
      call.end();
    });
    call.on("data", ({ writes }: ForwardedWritesMessage) => stream.take(writes));
    // Tells the caller that the stream is open. The caller sends no writes before that.
    call.sendMetadata(new Metadata());
  };

  drain(): void {
    for (const stream of this.#streams) stream.drain();
  }
}

/** Sends all replies of one turn of the event loop as one message. */
class ForwardStream {
  readonly #call: ForwardCall;
  readonly #handler: NodeCallHandler;
  readonly #caller: CallerProof;
  #replies: ForwardedReplyMessage[] = [];
  #unanswered = 0;
  #isDraining: boolean = false;
  #isOpen: boolean = true;

  constructor(call: ForwardCall, handler: NodeCallHandler, caller: CallerProof) {
    this.#caller = caller;
    this.#call = call;
    this.#handler = handler;
  }

  take(writes: readonly ForwardedWriteMessage[]): void {
    this.#unanswered += writes.length;
    for (const write of writes) {
      const answer = (reply: ForwardedReply): void => this.#reply(write.number, reply);
      this.#handler.forward(fromForwardedWriteMessage(write), answer, this.#caller);
    }
  }

  drain(): void {
    this.#isDraining = true;
    if (this.#unanswered === 0) this.#call.end();
  }

  close(): void {
    this.#isOpen = false;
  }

  #reply(number: number, reply: ForwardedReply): void {
    this.#unanswered--;
    this.#replies.push(toForwardedReplyMessage(number, reply));
    if (this.#replies.length > 1) return;
    // Raft answers a whole batch in one call, so a microtask is late enough to gather its replies.
    queueMicrotask(() => {
      const replies = this.#replies;
      this.#replies = [];
      if (!this.#isOpen) return;
      this.#call.write({ replies });
      if (this.#isDraining && this.#unanswered === 0) this.#call.end();
    });
  }
}
