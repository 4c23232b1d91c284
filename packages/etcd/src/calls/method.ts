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
import {
  type Caller,
  REFUSED_WITHOUT_RAFT,
  uncheckedCaller,
  type WriteOptions,
} from "@caucus/node";
import type { Access, Server } from "@caucus/server";
import type { Ticket } from "@caucus/server/internal";
import type { AnswerRoom } from "./answers.ts";
import type { Encoded, Exchange } from "./exchange.ts";

/** How long a stream that is beyond a limit waits before it tries again. */
const PACE_MS = 250;

/** The caller of a client that has shown no credential. It refuses everything: a copy has no rights. */
export const NOBODY: Caller = { ...uncheckedCaller(REFUSED_WITHOUT_RAFT) };

/** What a method gets besides its messages. */
export interface CallContext {
  /** {@link NOBODY} for a public method. */
  readonly caller: Caller;
  readonly exchange: Exchange;
  readonly ticket: Ticket;
  /** The memory of its answer. */
  readonly room: AnswerRoom;
  /** For all that it asks of the node. */
  readonly options: WriteOptions & { readonly timeoutMs: number };
}

type Described<Input, Output> = DescMethod & { readonly input: Input; readonly output: Output };

export interface MethodOptions<Request> {
  /** Its paths in the gateway, below `/v3/`. */
  readonly paths: readonly string[];
  readonly access: Access | "public";
  /** Whether a client that shows no credential at all may call it too. Default false. */
  readonly isOpen?: boolean;
  /** Whether it may change something. Its answer is then never withheld. Default false. */
  readonly isWrite?: boolean | ((request: Request) => boolean);
  /** Whether it can delete so many keys that it may take up to a minute. Default false. */
  readonly mayTakeLong?: boolean;
  /** Whether it waits for other clients, for any time. Default false. */
  readonly isWait?: boolean;
  /** Whether its stream ends by itself. A member that stops lets it finish. Default false. */
  readonly isFinite?: boolean;
  /** Whether it only renews leases, which takes a sign-in that has expired too. Default false. */
  readonly isRenewal?: boolean;
}

export type Answer = MessageInitShape<DescMessage> | Encoded;

export interface Method extends MethodOptions<unknown> {
  readonly about: DescMethod;
  /** `Service/Name`, as metrics and the audit log call it. */
  readonly route: string;
  readonly isEndless: boolean;
  /** Resolves with the answer or, if the method answers with a stream, once that has ended. */
  run(request: unknown, call: CallContext): Promise<Answer | undefined>;
}

export function encode<Schema extends DescMessage>(
  schema: Schema,
  message: MessageInitShape<Schema>,
): Uint8Array {
  return toBinary(schema, create(schema, message));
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
  const { access, isOpen, isRenewal, isWait, isWrite, mayTakeLong, paths } = options;
  return {
    about,
    route,
    isEndless: about.methodKind !== "unary" && options.isFinite !== true,
    paths,
    access,
    isOpen,
    isRenewal,
    isWait,
    isWrite,
    mayTakeLong,
    run,
  } as Method;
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
 * Counts a further request of a stream, once its turn has come. Beyond its rate, the stream is slowed
 * down and not ended: that would end all of the client's watches or leases with it. A throttle holds
 * only for a request that opens a watch, on `watchedKey`.
 */
export async function pace(
  server: Server,
  { caller, exchange, ticket }: CallContext,
  watchedKey?: Uint8Array,
): Promise<void> {
  const { admission, config } = server;
  ticket.key = watchedKey;
  admission.traffic.count(ticket, 0, false);
  while (exchange.isOpen) {
    try {
      const refusal = watchedKey && admission.throttles.judge(ticket.caller);
      if (refusal !== undefined) throw refusal;
      return await config.slices.callFor(ticket, "ordinary", () => caller.countRequest());
    } catch (thrown) {
      if (CaucusError.from(thrown).code !== "rate_limited") throw thrown;
      await sleep(PACE_MS, undefined, { ref: false });
    }
  }
}

/** Aborted when the call is over. */
export function closedSignal(exchange: Exchange): AbortSignal {
  const closed = new AbortController();
  exchange.onClose(() => closed.abort());
  return closed.signal;
}
