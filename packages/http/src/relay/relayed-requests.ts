/** H182: makes a request of each relayed call, and has it admitted like one over HTTP. */

import type { Socket } from "node:net";
import { FLEET_FEED, type RelayedRequest } from "@caucus/agent";
import { assert, CaucusError, openCallsMax } from "@caucus/base";
import type { CallStream } from "@caucus/grpc";
import { CLIENT_FAULT_HEADER } from "@caucus/node";
import {
  type Applicant,
  CallPlaces,
  CallSlots,
  type Connections,
  type Entrance,
  isAgentsOwn,
  RequestContext,
  type Server,
} from "@caucus/server";
import {
  type HttpRoute,
  MEMORY_WAIT_MS_MAX,
  type RelayedRoute,
  type RouteRequest,
  repeaterOf,
  SMALL_BODY_BYTES,
} from "@caucus/server/http";
import type { FastifyInstance } from "fastify";
import { callOf } from "../auth/calls.ts";
import { nameCluster, refuseAgentIfRemoved } from "../hooks/cluster-header.ts";
import type { Measure } from "../hooks/http-series.ts";
import { asksToWait } from "../hooks/route-table.ts";
import type { HttpServerConfig } from "../options.ts";
import { fleetFeedCall, jsonCall } from "./agent-calls.ts";
import { RelayReply } from "./relay-reply.ts";
import { RelayStream } from "./relay-stream.ts";

/** H183: blocking queries, and all other calls, that agents may have open at one member. */
const WAITS_MAX = 65_536;
const CALLS_MAX = 8_192;
const REFUSAL_LINGER_MS = 500;
/** H29: a member has many more calls than connections. */
const UNCOUNTED_BYTES = 1_024;
const FLEET_FEED_ROUTE: HttpRoute = { access: "registry:node", kind: "wait" };

export interface RelayParts {
  readonly config: HttpServerConfig;
  readonly server: Server;
  readonly connections: Connections;
  readonly measure: Measure;
}

interface Route extends RelayedRoute {
  readonly method: string;
  readonly declared: HttpRoute;
  readonly options: RouteRequest["routeOptions"];
}

/** A request gets its context, its body and its repetition on the way to its handler. */
type Request = { -readonly [Field in keyof RouteRequest]: RouteRequest[Field] };

type Slots = Readonly<Record<"wait" | "other", CallSlots>>;

export class RelayedRequests {
  readonly #parts: RelayParts;
  readonly #admitted: (stream: CallStream) => void;
  readonly #routes = new Map<string, Route>();
  readonly #entrance: Entrance;
  /** An agent's own calls never wait for those of its clients. */
  readonly #slots: readonly [ofClients: Slots, ofAgents: Slots];
  readonly #backlog = new CallPlaces(openCallsMax(2 * CALLS_MAX));
  #count = 0;
  /** Those whose agent has left count too. If they are more than all slots, further ones meet the backlog's limit. */
  #arrivingWaits = 0;

  /** Serves the routes that are registered in `app` later. `admitted` is told of each call that gets a place. */
  constructor(app: FastifyInstance, parts: RelayParts, admitted: (stream: CallStream) => void) {
    this.#admitted = admitted;
    this.#parts = parts;
    const {
      config: { rateLimit },
      connections: { strangers },
      server,
    } = parts;
    this.#entrance = {
      server,
      rateLimit,
      uncountedBytes: UNCOUNTED_BYTES,
      memoryWaitMsMax: MEMORY_WAIT_MS_MAX,
    };
    const slots = (callsMax: number): Slots => ({
      wait: new CallSlots(WAITS_MAX, strangers),
      other: new CallSlots(callsMax, strangers),
    });
    this.#slots = [slots(openCallsMax(CALLS_MAX)), slots(CALLS_MAX)];
    app.addHook("onRoute", (route) => {
      const { access, bodyLimit = SMALL_BODY_BYTES, config = {}, method, url } = route;
      const relayed = config.relayed === "json" ? jsonCall(app, route) : config.relayed;
      if (relayed === undefined || method === "HEAD") return;
      assert(
        access === "credential" || access === "registry:node",
        `${url} needs a right, so it can't be relayed`,
      );
      const bytesMax = relayed.readBody ? Math.min(bodyLimit, SMALL_BODY_BYTES) : 0;
      this.#add(String(method), relayed, config.declared as HttpRoute, {
        url,
        bodyLimit: bytesMax,
      });
    });
    const ofFeed = { url: FLEET_FEED.path, bodyLimit: 0 };
    this.#add("GET", fleetFeedCall(parts.config), FLEET_FEED_ROUTE, ofFeed);
    server.metrics
      .series("caucus_http")
      .gaugeBy("relayed_calls", "Open calls of agents' relays.", "kind", () =>
        (["wait", "other"] as const).map((kind) => [
          kind,
          this.#slots[0][kind].open + this.#slots[1][kind].open,
        ]),
      );
  }

  /** Returns undefined, and does nothing, if the request must come over HTTP. */
  serve(
    socket: Socket,
    stream: CallStream,
    head: RelayedRequest,
    body: Buffer,
  ): RelayStream | undefined {
    const route = this.#routes.get(head.route);
    if (route === undefined || body.length > route.options.bodyLimit) return undefined;
    const raw = new RelayStream(stream, socket.remoteAddress);
    const request = {
      id: `relay-${++this.#count}`,
      method: route.method,
      url: head.url,
      headers: head.headers,
      params: head.params,
      query: head.query,
      body,
      raw: { socket: raw },
      routeOptions: route.options,
    } as Partial<Request> as Request;
    const { config, measure, server } = this.#parts;
    const reply = new RelayReply(request, raw, route, config.logger);
    const transport = { socket, channel: raw, request: stream, asksToWait: asksToWait(head) };
    const context = new RequestContext(this.#entrance, route.declared, transport);
    request.context = context;
    context.key = route.declared.keyOf?.(request);
    context.receivedBytes = body.length;
    raw.once("close", () => {
      const status = reply.statusCode;
      context.sentBytes = raw.sentBytes;
      if (reply.sent) measure(reply, { status, isSuccess: status < 400, result: undefined });
      else server.admission.left(context);
      context.close();
    });
    const begin = (): void => server.admission.admit(this.#applicantOf(stream, route, reply));
    // When a member fails, all of its waits arrive at the others at once.
    if (context.isWaiting && this.#arrivingWaits < 2 * WAITS_MAX) this.#queueWait(context, begin);
    else begin();
    return raw;
  }

  /** The queue must not keep the request of a call that has ended, since no limit counts its bytes then. */
  #queueWait(context: RequestContext, begin: () => void): void {
    let wanted: (() => void) | undefined = begin;
    context.onClose(() => {
      wanted = undefined;
    });
    this.#arrivingWaits++;
    this.#parts.config.slices.run("waking", () => {
      this.#arrivingWaits--;
      wanted?.();
    });
  }

  #add(method: string, route: RelayedRoute, declared: HttpRoute, options: Route["options"]): void {
    this.#routes.set(`${method} ${options.url}`, { ...route, method, declared, options });
  }

  #applicantOf(stream: CallStream, route: Route, reply: RelayReply): Applicant {
    const { config, server } = this.#parts;
    const request: Request = reply.request;
    const refuse = (thrown: unknown): void => void reply.send(thrown as Error);
    const handle = (): Promise<unknown> => route.handle(request, reply);
    return {
      context: request.context,
      backlog: this.#backlog,
      screen: () =>
        (nameCluster(config.service, request, reply) ??
          refuseAgentIfRemoved(config.service, reply)) === undefined,
      reply,
      authenticate: () => server.authenticate(callOf(request)),
      takeSlot: () => this.#takeSlot(reply),
      serve: () => {
        this.#admitted(stream);
        request.caller = request.context.caller;
        request.repeat = repeaterOf(reply, handle);
        request.body = route.readBody?.(request.body as Buffer);
        handle().catch(refuse);
      },
      refuse,
    };
  }

  /** A connection without such a call counts as idle, and may be replaced. */
  #takeSlot(reply: RelayReply): string | undefined {
    const { context } = reply.request;
    const { client, connection: socket, isWaiting, route, standing } = context;
    const { connections } = this.#parts;
    const slots = this.#slots[isAgentsOwn(route) ? 1 : 0][isWaiting ? "wait" : "other"];
    const call = {
      client,
      connection: context.reserveUser,
      standing,
      destroy: (): void => preempt(reply),
    };
    if (!slots.take(call)) {
      return `agents may have ${slots.max} ${isWaiting ? "blocking queries" : "calls"} open at this member, and one address seven eighths of them`;
    }
    connections.multiplexes(socket, standing);
    const relays = connections.relaysOf(socket, isAgentsOwn(route));
    relays.begin(socket);
    context.onClose(() => {
      slots.giveBack(call);
      relays.end(socket);
    });
    return undefined;
  }
}

/** After a mere reset, the agent would take this member for failed, and repeat the call at the next. */
function preempt(reply: RelayReply): void {
  const error = CaucusError.overloaded("too many requests without a credential are open");
  reply.header(CLIENT_FAULT_HEADER, "true").send(error);
  // A client that reads nothing must not keep its call.
  setTimeout(() => reply.raw.destroy(), REFUSAL_LINGER_MS).unref();
}
