/** Has each call admitted, reads its request, runs its method, and ends its ticket. */

import { type DescMessage, toJson } from "@bufbuild/protobuf";
import type { Caller } from "@caucus/node";
import { rightsOf, type Standing, standingOf } from "@caucus/node/internal";
import { identityOf } from "@caucus/security";
import { Call, type Server } from "@caucus/server";
import {
  type Applicant,
  type ClientCounts,
  drainOf,
  type RateLimit,
  Ticket,
  UNTHROTTLED_RIGHTS,
} from "@caucus/server/internal";
import type { EtcdConfig } from "../options.ts";
import { AnswerRoom } from "./answers.ts";
import { CallCounts } from "./call-counts.ts";
import { type Encoded, type Exchange, sizeOf } from "./exchange.ts";
import { firstKey } from "./first-key.ts";
import type { MemberView } from "./member-view.ts";
import { type Answer, type CallContext, encode, type Method, NOBODY } from "./method.ts";
import type { OpenCalls } from "./open-calls.ts";
import { asTransient, CODES, endOfStream, etcdError, Status, statusOf } from "./status.ts";

/** As in etcd, a call waits this long for the cluster, unless its client has less patience. */
const TIMEOUT_MS_MAX = 7_000;
/** For what may take long, if its client allows it. */
const LONG_TIMEOUT_MS_MAX = 60_000;

const EXPIRING = new Status(
  "unavailable",
  "caucus: the certificate of this connection expires; call again",
);

/** What the calls of the port share. */
interface Shared {
  readonly server: Server;
  readonly member: MemberView;
  readonly config: EtcdConfig;
  readonly calls: OpenCalls;
  readonly counts: CallCounts;
  readonly series: ReturnType<Server["metrics"]["answers"]>;
  /** The streams that would not end by themselves. */
  readonly streams: Set<Exchange>;
}

export class Dispatcher {
  readonly counts: CallCounts = new CallCounts();
  readonly #shared: Shared;

  constructor(server: Server, member: MemberView, config: EtcdConfig, calls: OpenCalls) {
    const [series, streams] = [server.metrics.answers("caucus_etcd"), new Set<Exchange>()];
    this.#shared = { server, member, config, calls, counts: this.counts, series, streams };
    member.onChange(() => {
      if (!member.isCutOff) return;
      for (const stream of streams) if (stream.wantsLeader) stream.end(etcdError("no leader"));
    });
    server.stopping.addEventListener("abort", () => {
      for (const stream of streams) stream.end(etcdError("server stopped"));
    });
  }

  dispatch(method: Method, exchange: Exchange): void {
    this.counts.started(method);
    this.#shared.server.admission.admit(new EtcdCall(this.#shared, method, exchange));
  }
}

class EtcdCall implements Applicant {
  readonly ticket: Ticket;
  readonly isProbe: boolean;
  readonly backlog: ClientCounts;
  readonly rateLimit: RateLimit | undefined;
  readonly #shared: Shared;
  readonly #method: Method;
  readonly #exchange: Exchange;
  /** Undefined if it needs no credential. */
  #call: Call | undefined;
  /** For a transaction, this is known only once its request has been read. */
  #isWrite: boolean;

  constructor(shared: Shared, method: Method, exchange: Exchange) {
    this.ticket = new Ticket(exchange.socket, exchange);
    this.isProbe = method.route === "Health/Check";
    this.backlog = shared.calls.backlog;
    this.rateLimit = shared.config.rateLimit;
    this.#shared = shared;
    this.#method = method;
    this.#exchange = exchange;
    this.#isWrite = method.isWrite === true;
  }

  screen(): boolean {
    if (this.#exchange.wantsLeader && this.#shared.member.isCutOff) throw etcdError("no leader");
    return true;
  }

  authenticate(): Standing | Promise<Standing> {
    const { config, server } = this.#shared;
    if (server.anybody !== undefined) return "user";
    this.#call = callOf(this.#method, this.#exchange, config);
    if (this.#call === undefined) return "stranger";
    this.ticket.call = this.#call;
    const caller = server.authenticate(this.#call);
    return caller instanceof Promise
      ? caller.then(rightsOf).then(standingOf)
      : standingOf(rightsOf(caller));
  }

  /** A client may have to sign in before it can renew a lease. */
  isNeverThrottled(): boolean {
    const { access, isRenewal, route } = this.#method;
    return isRenewal === true || route === "Auth/Authenticate" || UNTHROTTLED_RIGHTS.has(access);
  }

  takeSlot(): string | undefined {
    return this.#shared.calls.take(this.#exchange, this.ticket);
  }

  abandon(): void {
    this.#shared.server.admission.left(this.ticket, false);
    this.#shared.counts.ended(this.#method, this.#exchange.endStatus?.code ?? CODES.canceled);
  }

  refuse(thrown: unknown): void {
    const { server, streams } = this.#shared;
    const status = streams.has(this.#exchange) ? endOfStream(thrown) : statusOf(thrown);
    if (status.kind === "internal" && !(thrown instanceof Status))
      server.config.logger.error("a call failed", {
        method: this.#method.about.name,
        reason: status.message,
      });
    this.#end(status, thrown);
  }

  async serve(): Promise<void> {
    const call = this.#call;
    const exchange = this.#exchange;
    const method = this.#method;
    const { anybody, auditor } = this.#shared.server;
    const caller = call?.caller ?? anybody ?? NOBODY;
    try {
      exchange.admitted(this.ticket);
      // The request mostly follows in the same chunk, and is cheaper to read once that is parsed.
      await undefined;
      const { input, methodKind } = method.about;
      const hasRequest = methodKind !== "bidi_streaming";
      const request = hasRequest ? await exchange.read(input, true) : undefined;
      if (hasRequest && request === undefined)
        throw new Status(
          exchange.isOpen ? "internal" : "canceled",
          "grpc: the call has no request",
        );
      this.ticket.key = firstKey(request);
      // A client can hold back its request until its right has ended.
      if (call !== undefined && call.required.length > 0) await caller.require(call.required);
      if (call !== undefined && auditor?.levelOf(call.arrival.access) === "admin") {
        const body = request && toJson(input, request, { useProtoFieldName: true });
        await auditor.attempt(call, { input: { body } });
      }
      if (typeof method.isWrite === "function") this.#isWrite = method.isWrite(request);
      this.#begin(method, exchange);
      const context = this.#contextOf(caller);
      const { output } = method.about;
      const run = async (): Promise<Encoded | undefined> =>
        encoded(output, await method.run(request, context));
      const answer = await (this.#isWrite ? run() : context.room.fit(run));
      if (answer !== undefined) this.ticket.sentBytes += sizeOf(answer);
      if (answer !== undefined) context.room.answer(output, answer);
      this.#end(undefined, undefined);
    } catch (thrown) {
      this.refuse(thrown);
    }
  }

  #end(failure: Status | undefined, result: unknown): void {
    const { counts, series, server } = this.#shared;
    const exchange = this.#exchange;
    const method = this.#method;
    const isStream = method.about.methodKind !== "unary";
    const told = failure && !this.#isWrite ? asTransient(failure, isStream) : failure;
    const isGone = isStream && !exchange.isOpen;
    counts.ended(method, (exchange.endStatus ?? told)?.code ?? (isGone ? CODES.canceled : 0));
    // Over HTTP/2, a stranger could keep calls open without a slot, by giving their refusals no window.
    if (told && this.ticket.stage === "refused" && server.anybody === undefined) exchange.cut(told);
    else exchange.end(told);
    const status = told?.httpStatus ?? 200;
    server.admission.end(this.ticket, {
      series,
      route: method.route,
      method: exchange.transport,
      status,
      call: this.#call,
      audited: server.auditor && { status, isSuccess: told === undefined, result },
      isMeantToLast: method.isEndless || method.isWait === true || method.access === "backup",
    });
  }

  /** @throws Status if this member is in no state for the call */
  #begin(method: Method, exchange: Exchange): void {
    const { member, server, streams } = this.#shared;
    if (this.#isWrite && member.isCutOff) {
      const status = etcdError("no leader");
      exchange.turnAway(status);
      throw status;
    }
    endBeforeCertificate(method, exchange);
    if (method.isEndless) {
      if (server.stopping.aborted) throw etcdError("server stopped");
      streams.add(exchange);
      exchange.onClose(() => streams.delete(exchange));
    }
  }

  #contextOf(caller: Caller): CallContext {
    const { ticket } = this;
    const exchange = this.#exchange;
    const room = new AnswerRoom(this.#shared.server.budgets.of[ticket.standing].answers, exchange);
    const limitMs = this.#method.mayTakeLong === true ? LONG_TIMEOUT_MS_MAX : TIMEOUT_MS_MAX;
    const timeoutMs = Math.max(1, Math.min(exchange.timeoutMs ?? limitMs, limitMs));
    const forward = this.#shared.config.forwardWrites;
    const options = { timeoutMs, forward, room, ticket };
    return { caller, exchange, room, options, ticket };
  }
}

/**
 * N105: clients resume watches and keep-alives after code 14. gRPC itself repeats a wait for a lock that
 * is turned away, and its lease keeps its place in the queue.
 */
function endBeforeCertificate({ about, isWait }: Method, exchange: Exchange): void {
  if (isWait !== true && about.methodKind !== "bidi_streaming") return;
  const end = (): void => (isWait ? exchange.turnAway(EXPIRING) : exchange.end(EXPIRING));
  const forget = drainOf(exchange.socket)?.on("end", end);
  if (forget !== undefined) exchange.onClose(forget);
}

function encoded(schema: DescMessage, answer: Answer | undefined): Encoded | undefined {
  if (answer === undefined || Array.isArray(answer)) return answer;
  return [encode(schema, answer as Record<string, unknown>)];
}

function callOf(
  { access, isOpen, isRenewal = false, route }: Method,
  { bearer, socket }: Exchange,
  { anonymousRole, certificateRole }: EtcdConfig,
): Call | undefined {
  if (access === "public") return undefined;
  if (isOpen && bearer === undefined && identityOf(socket).kind === "none") return undefined;
  return new Call({
    socket,
    bearer,
    access,
    isRenewal,
    anonymousRole,
    certificateRole,
    describe: () => ({ action: `etcd ${route}` }),
  });
}
