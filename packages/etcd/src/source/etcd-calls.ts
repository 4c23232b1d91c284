/** Calls a running etcd as its user, and turns its statuses into our errors. */
import { setTimeout as sleep } from "node:timers/promises";
import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { CaucusError, printable } from "@caucus/base";
import { CallError } from "@caucus/grpc";
import { CODES } from "../calls/status.ts";
import { Auth } from "../generated/rpc_pb.ts";
import { Connection, type ConnectionOptions } from "./connection.ts";

export interface EtcdCallOptions extends ConnectionOptions {
  readonly user: { readonly name: string; readonly password: string } | undefined;
  /** For how long a member that has answered before may be away. Default 0. */
  readonly outageMsMax?: number;
}

const CALLS_AT_ONCE = 32;
const RETRY_MS = 500;

export class EtcdCalls {
  readonly options: EtcdCallOptions;
  readonly connection: Connection;
  #hasAnswered = false;

  constructor(options: EtcdCallOptions) {
    this.options = options;
    this.connection = new Connection(options);
  }

  call<Request extends DescMessage, Answer extends DescMessage>(
    method: DescMethodUnary<Request, Answer>,
    request: MessageInitShape<Request>,
  ): Promise<MessageShape<Answer>> {
    return this.attempt(() => this.connection.call(method, request));
  }

  /** Repeats `read` if its token has ended, or during an outage. @throws CaucusError */
  async attempt<Result>(read: () => Promise<Result>): Promise<Result> {
    const { outageMsMax = 0, signal, url } = this.options;
    for (let failedMs: number | undefined; ; await sleep(RETRY_MS, undefined, { signal })) {
      try {
        const result = await this.#asUser(read);
        this.#hasAnswered = true;
        return result;
      } catch (thrown) {
        if (!(thrown instanceof CallError)) throw thrown;
        failedMs ??= performance.now();
        const mayPass = thrown.status === CODES.unavailable && this.#hasAnswered;
        if (!mayPass || performance.now() - failedMs >= outageMsMax) throw errorOf(url, thrown);
      }
    }
  }

  async #asUser<Result>(read: () => Promise<Result>): Promise<Result> {
    const { connection, options } = this;
    if (options.user === undefined) return await read();
    try {
      if (connection.token !== undefined) return await read();
    } catch (thrown) {
      if (!hasTokenEnded(thrown)) throw thrown;
    }
    // etcd would judge the old token, even in this call.
    connection.token = undefined;
    connection.token = (await connection.call(Auth.method.authenticate, options.user)).token;
    return await read();
  }
}

/** A token that is a JWT also ends with each change of a user or role. */
function hasTokenEnded(thrown: unknown): boolean {
  if (!(thrown instanceof CallError)) return false;
  return (
    thrown.status === CODES.unauthenticated ||
    /invalid auth token|revision (of auth store|in header) is old/.test(thrown.message)
  );
}

export async function askEach<Item, Answer>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Answer>,
): Promise<Map<Item, Answer>> {
  const answers: (readonly [Item, Answer])[] = [];
  for (let at = 0; at < items.length; at += CALLS_AT_ONCE) {
    const some = items.slice(at, at + CALLS_AT_ONCE);
    answers.push(
      ...(await Promise.all(some.map(async (item) => [item, await ask(item)] as const))),
    );
  }
  return new Map(answers);
}

function errorOf(url: string, { message, status }: CallError): CaucusError {
  const text = `etcd at ${url} can't be read: ${printable(message.trim().slice(0, 500))}`;
  switch (status) {
    case CODES.unavailable:
      return new CaucusError("unavailable", text);
    case CODES.resourceExhausted:
      return new CaucusError("overloaded", text);
    case CODES.outOfRange:
      return new CaucusError("compacted", text);
    // etcd has this code for a missing user and for a wrong password.
    case CODES.invalidArgument:
    case CODES.unauthenticated:
    case CODES.permissionDenied:
      return new CaucusError("permission_denied", text);
    default:
      return new CaucusError("internal", text);
  }
}
