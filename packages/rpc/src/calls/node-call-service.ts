/**
 * The server side of the Cluster service: checks each request and passes it to the NodeCallHandler.
 */

import { CaucusError } from "@caucus/base";
import type { MethodDefinition } from "@grpc/proto-loader";
import { type Route, route } from "../grpc/grpc-server.ts";
import type {
  ForwardedRepliesMessage,
  ForwardedReplyMessage,
  ForwardedWriteMessage,
  ForwardedWritesMessage,
} from "../grpc/proto-types.ts";
import { checkIdentity } from "../grpc/protocol.ts";
import type { ServerCall } from "../grpc/server-call.ts";
import { nodeCallService } from "../grpc/service-definitions.ts";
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
  readonly routes: readonly Route[];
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
    routes: routesOf(handler, guard, forwards, open, refused),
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

function routesOf(
  handler: NodeCallHandler,
  guard: CallGuard,
  forwards: ForwardStreams,
  open: OpenCalls,
  refused: (why: string) => void,
): readonly Route[] {
  const unary = <Request, Reply>(
    method: MethodDefinition<Request, Reply>,
    answer: (request: Request, call: object) => Promise<Reply>,
  ): Route => route(method, answerUnary(answer, open, refused));
  /** Returns `key` if the caller may speak in the name of that member. */
  const own = (call: object, what: string, key: string): string => {
    const refusal = guard.refusal(call, what, key);
    if (refusal !== undefined) throw refusal;
    return key;
  };
  return [
    unary(nodeCallService.Identify, async () => toIdentityMessage(handler.identify())),
    unary(nodeCallService.Promise, async (message, call) => {
      const request = fromPromiseMessage(message);
      own(call, "Promise", request.asker);
      return toPromiseReplyMessage(await handler.prepareBootstrap(request));
    }),
    unary(nodeCallService.Withdraw, async ({ asker, cluster }, call) => {
      await handler.abortBootstrap(
        own(call, "Withdraw", checkIdentity(asker, "asker")),
        checkIdentity(cluster, "cluster"),
      );
      return {};
    }),
    unary(nodeCallService.Invite, async ({ asker, cluster }, call) => {
      await handler.commitBootstrap(
        own(call, "Invite", checkIdentity(asker, "asker")),
        checkIdentity(cluster, "cluster"),
      );
      return {};
    }),
    unary(nodeCallService.Join, async (message, call) => {
      const request = fromJoinMessage(message);
      own(call, "Join", request.member.key);
      return toJoinReplyMessage(await handler.join(request));
    }),
    unary(nodeCallService.Admin, async (request, call) =>
      toAdminReplyMessage(await handler.admin(request, guard.proofOf(call))),
    ),
    route(nodeCallService.Forward, (call) => forwards.serve(call)),
  ];
}

function answerUnary<Request, Reply>(
  method: (request: Request, call: object) => Promise<Reply>,
  open: OpenCalls,
  refused: (why: string) => void,
): (call: ServerCall<Request, Reply>) => void {
  const answer = async (call: ServerCall<Request, Reply>, request: Request): Promise<void> => {
    open.begin();
    try {
      call.write(await method(request, call));
      call.end();
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      if (error.code === "invalid_argument") refused(`an invalid request: ${error.message}`);
      call.end(error);
    }
    open.end();
  };
  return (call) => {
    let requests = 0;
    const refuse = (): void =>
      call.end(new CaucusError("invalid_argument", `the call takes one request, not ${requests}`));
    call.listen({
      message: (request) => (++requests === 1 ? void answer(call, request) : refuse()),
      ended: () => {
        if (requests === 0) refuse();
      },
    });
  };
}

type ForwardCall = ServerCall<ForwardedWritesMessage, ForwardedRepliesMessage>;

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

  serve(call: ForwardCall): void {
    const stream = new ForwardStream(call, this.#handler, this.#guard.proofOf(call));
    this.#streams.add(stream);
    this.#openCalls.begin();
    call.listen({
      message: ({ writes }) => stream.take(writes),
      ended: () => {
        call.end();
        this.#streams.delete(stream);
        this.#openCalls.end();
      },
    });
    // The caller sends no writes before this.
    call.open();
  }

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
    });
  }
}
