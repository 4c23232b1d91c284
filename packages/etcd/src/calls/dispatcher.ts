/** Takes each call through what all protocols share: its turn, rights, audit, budgets and metrics. */
import { type DescMessage, toJson } from "@bufbuild/protobuf";
import type { Caller } from "@caucus/node";
import { identityOf } from "@caucus/security";
import { Call, clientNetwork, clientShareOf, type Server } from "@caucus/server";
import type { EtcdConfig } from "../options.ts";
import { CallCounts } from "./call-counts.ts";
import type { Exchange } from "./exchange.ts";
import { HeldAnswer } from "./held-answer.ts";
import type { MemberView } from "./member-view.ts";
import { type Answer, type CallContext, encode, type Method, NOBODY } from "./method.ts";
import { asTransient, CODES, etcdError, Status, statusOf } from "./status.ts";

/** As in etcd, a call waits this long for the cluster, unless its client has less patience. */
const TIMEOUT_MS_MAX = 7_000;
/** For what may take long, if its client allows it. */
const LONG_TIMEOUT_MS_MAX = 60_000;

/** Open calls and streams. */
const CALLS_MAX = 16_384;
const CLIENT_CALLS_MAX: number = clientShareOf(CALLS_MAX);

export class Dispatcher {
  readonly counts: CallCounts = new CallCounts();
  readonly #server: Server;
  readonly #member: MemberView;
  readonly #config: EtcdConfig;
  readonly #answers: ReturnType<Server["metrics"]["answers"]>;
  readonly #ofClient = new Map<string, number>();
  readonly #streams = new Set<Exchange>();
  /** The streams that the member has ended, and why. */
  readonly #cut = new WeakMap<Exchange, Status>();
  #open = 0;

  constructor(server: Server, member: MemberView, config: EtcdConfig) {
    this.#server = server;
    this.#member = member;
    this.#config = config;
    this.#answers = server.metrics.answers("caucus_etcd");
    const series = server.metrics.series("caucus_etcd");
    series.gauge("calls_open", "Open calls and streams of the etcd API.", () => this.#open);
    member.onChange(() => {
      if (!member.isCutOff) return;
      for (const stream of this.#streams)
        if (stream.wantsLeader) this.#cutOff(stream, etcdError("no leader"));
    });
    server.stopping.addEventListener("abort", () => {
      for (const stream of this.#streams) this.#cutOff(stream, etcdError("server stopped"));
    });
  }

  dispatch(method: Method, exchange: Exchange): void {
    const startedMs = performance.now();
    this.counts.started(method);
    const refusal = this.#admit(exchange);
    if (refusal !== undefined) this.#end(method, exchange, startedMs, refusal);
    else {
      const of = method.route === "Health/Check" ? "watching" : "ordinary";
      this.#server.lane.run(exchange.socket, of, (late) => {
        if (late !== undefined) this.#end(method, exchange, startedMs, statusOf(late));
        else if (exchange.isOpen) void this.#serve(method, exchange, startedMs);
        else this.counts.ended(method, CODES.canceled);
      });
    }
  }

  #end(method: Method, exchange: Exchange, startedMs: number, failure: Status | undefined): void {
    const { about, isWrite, route } = method;
    const isStream = about.methodKind !== "unary";
    const status = failure && !isWrite ? asTransient(failure, isStream) : failure;
    const isGone = isStream && !exchange.isOpen;
    const code = isGone
      ? ((this.#cut.get(exchange) ?? status)?.code ?? CODES.canceled)
      : (status?.code ?? 0);
    this.counts.ended(method, code);
    exchange.end(status);
    const seconds = (performance.now() - startedMs) / 1_000;
    this.#answers.add(route, exchange.transport, status?.httpStatus ?? 200, seconds);
  }

  #cutOff(stream: Exchange, status: Status): void {
    this.#cut.set(stream, status);
    stream.end(status);
  }

  #admit(exchange: Exchange): Status | undefined {
    const { remoteAddress } = exchange.socket;
    const client = clientNetwork(remoteAddress);
    const { rateLimit } = this.#config;
    const limited = rateLimit && this.#server.rates.count(remoteAddress, rateLimit).refusal;
    if (limited !== undefined) return statusOf(limited);
    if (this.#open >= CALLS_MAX || (this.#ofClient.get(client) ?? 0) >= CLIENT_CALLS_MAX) {
      return etcdError("too many requests");
    }
    this.#count(client, 1);
    exchange.onClose(() => this.#count(client, -1));
    return undefined;
  }

  #count(client: string, calls: number): void {
    const ofClient = (this.#ofClient.get(client) ?? 0) + calls;
    this.#open += calls;
    if (ofClient > 0) this.#ofClient.set(client, ofClient);
    else this.#ofClient.delete(client);
  }

  async #serve(method: Method, exchange: Exchange, startedMs: number): Promise<void> {
    const { auditor, config } = this.#server;
    const call = this.#server.anybody === undefined ? callOf(method, exchange) : undefined;
    let status: Status | undefined;
    try {
      if (exchange.wantsLeader && this.#member.isCutOff) throw etcdError("no leader");
      const caller = call ? await this.#server.authenticate(call) : this.#server.anybody;
      const { input, methodKind } = method.about;
      const hasRequest = methodKind !== "bidi_streaming";
      const request = hasRequest ? await exchange.read(input, true) : undefined;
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
      const isWrite =
        typeof method.isWrite === "function" ? method.isWrite(request) : method.isWrite;
      this.#begin(method, exchange, isWrite === true);
      const answer = await method.run(request, this.#contextOf(method, exchange, caller ?? NOBODY));
      if (answer !== undefined) this.#answer(method, exchange, answer, isWrite === true);
      if (call !== undefined) auditor?.ended(call, { status: 200, isSuccess: true, result: {} });
    } catch (thrown) {
      status = statusOf(thrown);
      const end = { status: status.httpStatus, isSuccess: false, result: thrown };
      if (call !== undefined) auditor?.ended(call, end);
      if (status.kind === "internal" && !(thrown instanceof Status))
        config.logger.error("a call failed", { method: method.about.name, reason: status.message });
    }
    this.#end(method, exchange, startedMs, status);
  }

  /** @throws Status if this member is in no state for the call */
  #begin(method: Method, exchange: Exchange, isWrite: boolean): void {
    if (isWrite && this.#member.isCutOff) {
      const status = etcdError("no leader");
      exchange.turnAway(status);
      throw status;
    }
    if (method.about.methodKind !== "unary") {
      if (this.#server.stopping.aborted) throw etcdError("server stopped");
      this.#streams.add(exchange);
      exchange.onClose(() => this.#streams.delete(exchange));
    }
  }

  #answer(
    { about: { output } }: Method,
    exchange: Exchange,
    result: Answer,
    isWrite: boolean,
  ): void {
    if (result instanceof HeldAnswer) {
      sendHeld(output, exchange, result);
      return;
    }
    const message = Array.isArray(result)
      ? result
      : [encode(output, result as Record<string, unknown>)];
    const held = HeldAnswer.take(message, this.#server.budgets.answers, exchange);
    if (held !== undefined) sendHeld(output, exchange, held);
    else if (isWrite) exchange.answer(output, message);
    else throw etcdError("too many requests");
  }

  #contextOf({ mayTakeLong }: Method, exchange: Exchange, caller: Caller): CallContext {
    const limitMs = mayTakeLong === true ? LONG_TIMEOUT_MS_MAX : TIMEOUT_MS_MAX;
    const timeoutMs = Math.max(1, Math.min(exchange.timeoutMs ?? limitMs, limitMs));
    const forward = this.#config.forwardWrites;
    return { caller, exchange, options: { timeoutMs, forward, isWanted: () => exchange.isOpen } };
  }
}

function sendHeld(schema: DescMessage, exchange: Exchange, held: HeldAnswer): void {
  if (held.bytes === 0) exchange.answer(schema, held.message);
  else {
    exchange.onClose(() => held.giveBack());
    exchange.answer(schema, held.message, (bytes) => held.giveBack(bytes));
  }
}

function callOf({ access, isOpen, route }: Method, { bearer, socket }: Exchange): Call | undefined {
  if (access === "public") return undefined;
  if (isOpen && bearer === undefined && identityOf(socket).kind === "none") return undefined;
  // Patroni begins a call for each renewal, and gives up its lock instead of signing in again.
  const isRenewal = route === "Lease/LeaseKeepAlive";
  return new Call({
    socket,
    bearer,
    access,
    isRenewal,
    describe: () => ({ action: `etcd ${route}` }),
  });
}
