/** Takes each call through what all protocols share: its turn, rights, audit, budgets and metrics. */

import { type DescMessage, toJson } from "@bufbuild/protobuf";
import type { Caller } from "@caucus/node";
import type { Standing } from "@caucus/node/internal";
import { Call, type Server } from "@caucus/server";
import { drainOf } from "@caucus/server/internal";
import type { EtcdConfig } from "../options.ts";
import { AnswerRoom } from "./answers.ts";
import { CallCounts } from "./call-counts.ts";
import { type Encoded, type Exchange, lacksCredential } from "./exchange.ts";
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

/** One call on its way through the dispatcher. */
interface Dispatched {
  readonly method: Method;
  readonly exchange: Exchange;
  readonly startedMs: number;
  /** Undefined if it needs no credential. */
  readonly call: Call | undefined;
  readonly standing: Standing;
  /** For a transaction, this is known only once its request has been read. */
  isWrite: boolean;
  isAuthenticated: boolean;
}

export class Dispatcher {
  readonly counts: CallCounts = new CallCounts();
  readonly #server: Server;
  readonly #member: MemberView;
  readonly #config: EtcdConfig;
  readonly #answers: ReturnType<Server["metrics"]["answers"]>;
  readonly #calls: OpenCalls;
  readonly #streams = new Set<Exchange>();

  constructor(server: Server, member: MemberView, config: EtcdConfig, calls: OpenCalls) {
    this.#server = server;
    this.#member = member;
    this.#config = config;
    this.#answers = server.metrics.answers("caucus_etcd");
    this.#calls = calls;
    member.onChange(() => {
      if (!member.isCutOff) return;
      for (const stream of this.#streams)
        if (stream.wantsLeader) stream.end(etcdError("no leader"));
    });
    server.stopping.addEventListener("abort", () => {
      for (const stream of this.#streams) stream.end(etcdError("server stopped"));
    });
  }

  dispatch(method: Method, exchange: Exchange): void {
    const isSecured = this.#server.anybody === undefined;
    const call = isSecured ? callOf(method, exchange, this.#config) : undefined;
    const dispatched: Dispatched = {
      method,
      exchange,
      startedMs: performance.now(),
      call,
      standing: isSecured ? standingOf(call) : "user",
      isWrite: method.isWrite === true,
      isAuthenticated: false,
    };
    this.counts.started(method);
    const refusal = this.#admit(dispatched);
    if (refusal !== undefined) this.#end(dispatched, refusal);
    else {
      const of = method.route === "Health/Check" ? "watching" : "ordinary";
      this.#server.lane.run(exchange.socket, of, (late) => {
        if (late !== undefined) this.#end(dispatched, statusOf(late));
        else if (exchange.isOpen) void this.#serve(dispatched);
        else this.counts.ended(method, exchange.endStatus?.code ?? CODES.canceled);
      });
    }
  }

  #end(dispatched: Dispatched, failure: Status | undefined): void {
    const { call, exchange, isAuthenticated, isWrite, method, startedMs } = dispatched;
    const isStream = method.about.methodKind !== "unary";
    const status = failure && !isWrite ? asTransient(failure, isStream) : failure;
    const isGone = isStream && !exchange.isOpen;
    this.counts.ended(
      method,
      (exchange.endStatus ?? status)?.code ?? (isGone ? CODES.canceled : 0),
    );
    // Over HTTP/2, a stranger could keep the place of a user by giving its refusal no window.
    if (status !== undefined && call !== undefined && !isAuthenticated) exchange.cut(status);
    else exchange.end(status);
    const seconds = (performance.now() - startedMs) / 1_000;
    this.#answers.add(method.route, exchange.transport, status?.httpStatus ?? 200, seconds);
  }

  #admit({ exchange, standing }: Dispatched): Status | undefined {
    const { rateLimit } = this.#config;
    const limited =
      rateLimit && this.#server.rates.count(exchange.socket.remoteAddress, rateLimit).refusal;
    if (limited !== undefined) return statusOf(limited);
    return this.#calls.admit(exchange, standing) ? undefined : etcdError("too many requests");
  }

  async #serve(dispatched: Dispatched): Promise<void> {
    const { call, exchange, method, standing } = dispatched;
    const { auditor, config } = this.#server;
    let status: Status | undefined;
    try {
      if (exchange.wantsLeader && this.#member.isCutOff) throw etcdError("no leader");
      const caller = call ? await this.#server.authenticate(call) : this.#server.anybody;
      dispatched.isAuthenticated = true;
      if (call !== undefined) this.#calls.authenticated(exchange, standing);
      const { input, methodKind } = method.about;
      const hasRequest = methodKind !== "bidi_streaming";
      const only = standing === "stranger" ? "of-stranger" : "of-user";
      const request = hasRequest ? await exchange.read(input, only) : undefined;
      if (hasRequest && request === undefined)
        throw new Status(
          exchange.isOpen ? "internal" : "canceled",
          "grpc: the call has no request",
        );
      // A client can hold back its request until its right has ended.
      if (call !== undefined && call.required.length > 0) await caller?.require(call.required);
      if (call !== undefined && auditor?.levelOf(call.arrival.access) === "admin") {
        const body = request && toJson(input, request, { useProtoFieldName: true });
        await auditor.attempt(call, { input: { body } });
      }
      if (typeof method.isWrite === "function") dispatched.isWrite = method.isWrite(request);
      this.#begin(method, exchange, dispatched.isWrite);
      const context = this.#contextOf(dispatched, caller ?? NOBODY);
      const { output } = method.about;
      const run = async (): Promise<Encoded | undefined> =>
        encoded(output, await method.run(request, context));
      const answer = await (dispatched.isWrite ? run() : context.room.fit(run));
      if (answer !== undefined) context.room.answer(output, answer);
      if (call !== undefined) auditor?.ended(call, { status: 200, isSuccess: true, result: {} });
    } catch (thrown) {
      status = this.#streams.has(exchange) ? endOfStream(thrown) : statusOf(thrown);
      const end = { status: status.httpStatus, isSuccess: false, result: thrown };
      if (call !== undefined) auditor?.ended(call, end);
      if (status.kind === "internal" && !(thrown instanceof Status))
        config.logger.error("a call failed", { method: method.about.name, reason: status.message });
    }
    this.#end(dispatched, status);
  }

  /** @throws Status if this member is in no state for the call */
  #begin(method: Method, exchange: Exchange, isWrite: boolean): void {
    if (isWrite && this.#member.isCutOff) {
      const status = etcdError("no leader");
      exchange.turnAway(status);
      throw status;
    }
    endBeforeCertificate(method, exchange);
    if (method.about.methodKind !== "unary") {
      if (this.#server.stopping.aborted) throw etcdError("server stopped");
      this.#streams.add(exchange);
      exchange.onClose(() => this.#streams.delete(exchange));
    }
  }

  #contextOf(
    { exchange, method: { mayTakeLong }, standing }: Dispatched,
    caller: Caller,
  ): CallContext {
    const { budgets } = this.#server;
    const room = new AnswerRoom(budgets.of[standing].answers, exchange);
    const limitMs = mayTakeLong === true ? LONG_TIMEOUT_MS_MAX : TIMEOUT_MS_MAX;
    const timeoutMs = Math.max(1, Math.min(exchange.timeoutMs ?? limitMs, limitMs));
    const forward = this.#config.forwardWrites;
    const options = { timeoutMs, forward, room, isWanted: (): boolean => exchange.isOpen };
    return { caller, exchange, room, options };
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

/** A call takes its slot before it is authenticated. One that is then refused ends at once. */
function standingOf(call: Call | undefined): Standing {
  if (call === undefined) return "stranger";
  return call.arrival.anonymousRole !== undefined && lacksCredential(call.arrival)
    ? "guest"
    : "user";
}

function callOf(
  { access, isOpen, isRenewal = false, route }: Method,
  { bearer, socket }: Exchange,
  { anonymousRole, certificateRole }: EtcdConfig,
): Call | undefined {
  if (access === "public") return undefined;
  if (isOpen && lacksCredential({ bearer, socket })) return undefined;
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
