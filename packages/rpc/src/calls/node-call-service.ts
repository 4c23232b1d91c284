/**
 * The server side of the Cluster service: checks each request and passes it to the NodeCallHandler.
 */

import { CaucusError } from "@caucus/base";
import { type Route, route } from "../grpc/grpc-server.ts";
import { checkIdentity } from "../grpc/protocol.ts";
import type { ServerCall } from "../grpc/server-call.ts";
import type { MethodDefinition } from "../messages/method-definition.ts";
import { nodeCallService } from "../messages/service-definitions.ts";
import type { CallGuard } from "./call-guard.ts";
import { ForwardStream } from "./forward-stream.ts";
import {
  fromJoinMessage,
  fromPromiseMessage,
  toAdminReplyMessage,
  toIdentityMessage,
  toJoinReplyMessage,
  toPromiseReplyMessage,
} from "./node-call-wire.ts";
import type { NodeCallHandler } from "./node-calls.ts";

export interface NodeCallServing {
  readonly routes: readonly Route[];
  /** Ends each forward stream once all its writes are answered. */
  drain(): void;
}

/** `refused` is called for invalid requests, which no real member sends. */
export function serveNodeCalls(
  handler: NodeCallHandler,
  guard: CallGuard,
  refused: (why: string) => void,
): NodeCallServing {
  const streams = new Set<ForwardStream>();
  const forward = route(nodeCallService.Forward, (call) => {
    const stream = new ForwardStream(call, handler, guard.proofOf(call));
    streams.add(stream);
    stream.serve(() => streams.delete(stream));
  });
  return {
    routes: [...unaryRoutes(handler, guard, refused), forward],
    drain: () => {
      for (const stream of streams) stream.drain();
    },
  };
}

function unaryRoutes(
  handler: NodeCallHandler,
  guard: CallGuard,
  refused: (why: string) => void,
): readonly Route[] {
  const unary = <Request, Reply>(
    method: MethodDefinition<Request, Reply>,
    answer: (request: Request, call: object) => Promise<Reply>,
  ): Route => route(method, answerUnary(answer, refused));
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
  ];
}

function answerUnary<Request, Reply>(
  method: (request: Request, call: object) => Promise<Reply>,
  refused: (why: string) => void,
): (call: ServerCall<Request, Reply>) => void {
  const answer = async (call: ServerCall<Request, Reply>, request: Request): Promise<void> => {
    try {
      call.write(await method(request, call));
      call.end();
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      if (error.code === "invalid_argument") refused(`an invalid request: ${error.message}`);
      call.end(error);
    }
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
