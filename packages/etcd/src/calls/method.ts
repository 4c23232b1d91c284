/** How a call of the API is declared: its messages, paths and access, and what answers it. */

import { setTimeout as sleep } from "node:timers/promises";
import {
  create,
  type DescMessage,
  type DescMethod,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { CaucusError } from "@caucus/base";
import type { Caller, WriteOptions } from "@caucus/node";
import type { RequestContext, Route, RouteKind, Server } from "@caucus/server";
import type { Encoded, Exchange } from "./exchange.ts";

/** How long a stream that is beyond a limit waits before it tries again. */
export const PACE_MS = 250;

/** What a method gets besides its messages. */
export interface CallContext {
  /** It refuses everything if the client has shown no credential. */
  readonly caller: Caller;
  readonly exchange: Exchange;
  readonly context: RequestContext;
  /** For all that it asks of the node. */
  readonly options: WriteOptions & { readonly timeoutMs: number };
}

type Described<Input, Output> = DescMethod & { readonly input: Input; readonly output: Output };

export interface MethodOptions<Request> extends Pick<Route<Request>, "access" | "keyOf" | "kind"> {
  /** Its paths in the gateway, below `/v3/`. */
  readonly paths: readonly string[];
  /** Whether a client that shows no credential at all may call it too. Default false. */
  readonly isOpen?: boolean;
  /** Whether it may change something. Its answer is then never withheld. Default false. */
  readonly isWrite?: boolean | ((request: Request) => boolean);
  /** Whether it can delete so many keys that it may take up to a minute. Default false. */
  readonly mayTakeLong?: boolean;
}

export type Answer = MessageInitShape<DescMessage> | Encoded;

export interface Method extends MethodOptions<unknown> {
  readonly about: DescMethod;
  /** `Service/Name`, as metrics and the audit log call it. */
  readonly route: string;
  /** Resolves with the answer or, if the method answers with a stream, once that has ended. */
  run(request: unknown, call: CallContext): Promise<Answer | undefined>;
}

export function encode<Schema extends DescMessage>(
  schema: Schema,
  message: MessageInitShape<Schema>,
): Uint8Array {
  return toBinary(schema, create(schema, message));
}

/** Declares a plain method. */
export function plain(access: Route["access"], ...paths: string[]): MethodOptions<unknown> {
  return { paths, access, kind: "plain" };
}

/** Declares a plain method that changes something, for which its handler checks the permissions. */
export function write(...paths: string[]): MethodOptions<unknown> {
  return { paths, access: "credential", kind: "plain", isWrite: true };
}

/** For `keyOf`. */
export function namedKey({
  key,
  name,
}: {
  readonly key?: unknown;
  readonly name?: unknown;
}): unknown {
  return key ?? name;
}

export function unary<Input extends DescMessage, Output extends DescMessage>(
  about: Described<Input, Output>,
  options: MethodOptions<MessageShape<Input>>,
  answer: (
    request: MessageShape<Input>,
    call: CallContext,
  ) => Promise<MessageInitShape<Output> | Encoded | undefined>,
): Method {
  return methodOf(about, options, answer);
}

/** A method that gets one request, and answers with as many messages as the client reads. */
export function answerStream<Input extends DescMessage, Output extends DescMessage>(
  about: Described<Input, Output>,
  options: MethodOptions<MessageShape<Input>>,
  answers: (
    request: MessageShape<Input>,
    call: CallContext,
  ) => AsyncIterable<MessageInitShape<Output>>,
): Method {
  return methodOf(about, options, async (request, call) => {
    for await (const message of answers(request, call)) {
      await sent<Output>(call.exchange, about.output, message);
      if (!call.exchange.isOpen) break;
    }
    return undefined;
  });
}

/** A method that reads and sends its messages itself. */
export function duplex(
  about: DescMethod,
  options: MethodOptions<unknown>,
  serve: (call: CallContext) => Promise<void>,
): Method {
  return methodOf(about, options, (_none, call) => serve(call).then(() => undefined));
}

function methodOf<Request>(
  about: DescMethod,
  options: MethodOptions<Request>,
  run: (request: Request, call: CallContext) => Promise<unknown>,
): Method {
  const route = `${about.parent.name}/${about.name}`;
  const { access, isOpen, isWrite, keyOf, kind, mayTakeLong, paths } = options;
  return { about, route, paths, access, kind, keyOf, isOpen, isWrite, mayTakeLong, run } as Method;
}

/** Resolves when the client can take more. */
export function sent<Schema extends DescMessage>(
  exchange: Exchange,
  schema: Schema,
  message: MessageInitShape<Schema>,
): Promise<void> {
  return new Promise((resolve) => {
    const { isBusy } = exchange;
    exchange.send(schema, [encode(schema, message)], isBusy ? resolve : undefined);
    if (!isBusy) resolve();
  });
}

/**
 * Admits a further request of a stream, once its turn has come. Beyond its rate or a throttle, the stream
 * is slowed down and not ended: that would end all of the client's watches or leases with it.
 */
export async function pace(server: Server, call: CallContext, kind: RouteKind): Promise<void> {
  const [{ admission, config }, { context }] = [server, call];
  admission.traffic.count(context, 0, false);
  while (context.isOpen) {
    try {
      const refusal = await config.slices.callFor(context, "ordinary", () =>
        admission.admitMessage(context, kind),
      );
      if (refusal !== undefined) throw refusal;
      return;
    } catch (thrown) {
      if (CaucusError.from(thrown).code !== "rate_limited") throw thrown;
      await sleep(PACE_MS, undefined, { ref: false });
    }
  }
}
