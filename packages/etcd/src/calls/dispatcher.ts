/** Has each call admitted, reads its request, runs its method, and records its end. */

import { type DescMessage, toJson } from "@bufbuild/protobuf";
import type { CaucusError } from "@caucus/base";
import type { Caller } from "@caucus/node";
import { identityOf } from "@caucus/security";
import {
  type Applicant,
  Call,
  type CallPlaces,
  type Entrance,
  EXPIRING,
  RequestContext,
  type Server,
  STOPPING,
} from "@caucus/server";
import type { EtcdConfig } from "../options.ts";
import { CallCounts } from "./call-counts.ts";
import { type Encoded, type Exchange, SMALL_BYTES, sizeOf } from "./exchange.ts";
import type { MemberView } from "./member-view.ts";
import { type Answer, type CallContext, encode, type Method } from "./method.ts";
import type { OpenCalls } from "./open-calls.ts";
import { asTransient, CODES, endOfStream, etcdError, Status, statusOf } from "./status.ts";

/** As in etcd, a call waits this long for the cluster, unless its client has less patience. */
const TIMEOUT_MS_MAX = 7_000;
/** For what may take long, if its client allows it. */
const LONG_TIMEOUT_MS_MAX = 60_000;

const CALL_AGAIN = new Status("unavailable", `caucus: ${EXPIRING.message}; call again`);

/** What the calls of the port share. */
interface Shared extends Entrance {
  readonly server: Server;
  readonly member: MemberView;
  readonly config: EtcdConfig;
  readonly calls: OpenCalls;
  readonly counts: CallCounts;
  readonly series: ReturnType<Server["metrics"]["answers"]>;
  /** The streams whose clients want an error from a member without a leader. */
  readonly streams: Set<Exchange>;
}

export class Dispatcher {
  readonly counts: CallCounts = new CallCounts();
  readonly #shared: Shared;

  constructor(server: Server, member: MemberView, config: EtcdConfig, calls: OpenCalls) {
    const [series, streams] = [server.metrics.answers("caucus_etcd"), new Set<Exchange>()];
    this.#shared = {
      server,
      member,
      config,
      calls,
      counts: this.counts,
      series,
      streams,
      rateLimit: config.rateLimit,
      uncountedBytes: SMALL_BYTES,
    };
    member.onChange(() => {
      if (member.isCutOff) for (const stream of streams) stream.end(etcdError("no leader"));
    });
  }

  dispatch(method: Method, exchange: Exchange): void {
    this.counts.started(method);
    this.#shared.server.admission.admit(new EtcdCall(this.#shared, method, exchange));
  }
}

class EtcdCall implements Applicant {
  readonly context: RequestContext;
  readonly backlog: CallPlaces;
  readonly #shared: Shared;
  readonly #method: Method;
  readonly #exchange: Exchange;
  /** For a transaction, this is known only once its request has been read. */
  #isWrite: boolean;
  /** Whether it is a stream that would not end by itself, and has begun. */
  #isStreaming = false;

  constructor(shared: Shared, method: Method, exchange: Exchange) {
    const limitMs = method.mayTakeLong === true ? LONG_TIMEOUT_MS_MAX : TIMEOUT_MS_MAX;
    this.context = new RequestContext(shared, method, {
      socket: exchange.socket,
      request: exchange,
      timeoutMs: exchange.timeoutMs,
      stepTimeoutMs: Math.max(1, Math.min(exchange.timeoutMs ?? limitMs, limitMs)),
      asksToWait: true,
      carriesMessages: method.about.methodKind === "bidi_streaming",
    });
    exchange.attach(this.context);
    this.backlog = shared.calls.backlog;
    this.#shared = shared;
    this.#method = method;
    this.#exchange = exchange;
    this.#isWrite = method.isWrite === true;
  }

  screen(): boolean {
    if (this.#exchange.wantsLeader && this.#shared.member.isCutOff) throw etcdError("no leader");
    return true;
  }

  authenticate(): Caller | undefined | Promise<Caller> {
    const { config, server } = this.#shared;
    this.context.call = callOf(this.#method, this.#exchange, config);
    return this.context.call && server.authenticate(this.context.call);
  }

  takeSlot(): string | undefined {
    return this.#shared.calls.take(this.#exchange, this.context);
  }

  abandon(): void {
    this.#shared.server.admission.left(this.context);
    this.#shared.counts.ended(this.#method, this.#exchange.endStatus?.code ?? CODES.canceled);
  }

  refuse(thrown: unknown): void {
    const { server } = this.#shared;
    const status = this.#isStreaming ? endOfStream(thrown) : statusOf(thrown);
    if (status.kind === "internal" && !(thrown instanceof Status))
      server.config.logger.error("a call failed", {
        method: this.#method.about.name,
        reason: status.message,
      });
    this.#end(status, thrown);
  }

  async serve(): Promise<void> {
    const { context } = this;
    const { call, caller } = context;
    const exchange = this.#exchange;
    const method = this.#method;
    const { auditor } = this.#shared.server;
    try {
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
      context.key = request && method.keyOf?.(request);
      if (call?.required.length) await context.authorizeAgain();
      if (call !== undefined && auditor?.levelOf(call.arrival.access) === "admin") {
        const body = request && toJson(input, request, { useProtoFieldName: true });
        await auditor.attempt(call, { input: { body } });
      }
      if (typeof method.isWrite === "function") this.#isWrite = method.isWrite(request);
      this.#begin(exchange);
      const options = Object.assign(context.options, {
        forward: this.#shared.config.forwardWrites,
      });
      const ofMethod = { caller, exchange, context, options } as CallContext;
      const { output } = method.about;
      const run = async (): Promise<Encoded | undefined> =>
        encoded(output, await method.run(request, ofMethod));
      // H29: a read whose response finds no memory drops it, and runs again.
      const answer = await run().then((first) =>
        this.#isWrite ? first : (context.hold(sizeOf(first ?? []))?.then(run) ?? first),
      );
      if (answer !== undefined) {
        context.sending(sizeOf(answer));
        context.sentBytes += sizeOf(answer);
        exchange.answer(output, answer);
      }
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
    if (told && this.context.stage === "refused" && server.anybody === undefined)
      exchange.cut(told);
    else exchange.end(told);
    const status = told?.httpStatus ?? 200;
    server.admission.end(this.context, {
      series,
      route: method.route,
      method: exchange.transport,
      status,
      audited: server.auditor && { status, isSuccess: told === undefined, result },
      isDownload: method.access === "backup",
    });
  }

  /** @throws Status if this member is in no state for the call */
  #begin(exchange: Exchange): void {
    const { member, server, streams } = this.#shared;
    const { context } = this;
    if (this.#isWrite && member.isCutOff) {
      const status = etcdError("no leader");
      exchange.turnAway(status);
      throw status;
    }
    if (!this.#isWrite || context.isWaiting) context.onEnd((error) => this.#endEarly(error));
    if (!context.isLasting || context.isWaiting) return;
    if (server.stopping.aborted) throw etcdError("server stopped");
    this.#isStreaming = true;
    if (exchange.wantsLeader) streams.add(exchange);
    context.onClose(() => streams.delete(exchange));
  }

  /**
   * N105: clients resume watches and keep-alives after code 14. gRPC itself repeats a wait for a lock that
   * is turned away, and its lease keeps its place in the queue. A node that stops ends such waits itself.
   */
  #endEarly(error: CaucusError): void {
    const exchange = this.#exchange;
    if (this.context.isWaiting) {
      if (error === EXPIRING) exchange.turnAway(CALL_AGAIN);
    } else if (error === STOPPING) exchange.end(etcdError("server stopped"));
    else if (error === EXPIRING) exchange.end(CALL_AGAIN);
    else exchange.end(this.context.isLasting ? endOfStream(error) : statusOf(error));
  }
}

function encoded(schema: DescMessage, answer: Answer | undefined): Encoded | undefined {
  if (answer === undefined || Array.isArray(answer)) return answer;
  return [encode(schema, answer as Record<string, unknown>)];
}

function callOf(
  { access, isOpen, kind, route }: Method,
  { bearer, socket }: Exchange,
  { anonymousRole, certificateRole }: EtcdConfig,
): Call | undefined {
  if (access === "public") return undefined;
  if (isOpen && bearer === undefined && identityOf(socket).kind === "none") return undefined;
  return new Call({
    socket,
    bearer,
    access,
    isRenewal: kind === "renewal",
    anonymousRole,
    certificateRole,
    describe: () => ({ action: `etcd ${route}` }),
  });
}
