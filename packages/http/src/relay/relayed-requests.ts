/** H182: makes a request of each relayed call, and has it admitted like one over HTTP. */

import type { Socket } from "node:net";
import { FLEET_FEED, type RelayedRequest } from "@caucus/agent/internal";
import { assert, CaucusError } from "@caucus/base";
import type { CallStream } from "@caucus/grpc/internal";
import { CLIENT_FAULT_HEADER, rightsOf, type Standing, standingOf } from "@caucus/node/internal";
import type { Server } from "@caucus/server";
import {
  type Applicant,
  CallSlots,
  ClientCounts,
  type Connections,
  Ticket,
} from "@caucus/server/internal";
import {
  AnswerRoom,
  type HandledRequest,
  type RelayedRoute,
  type RouteRequest,
  SMALL_BODY_BYTES,
} from "@caucus/server/internal/http";
import type { FastifyInstance } from "fastify";
import { newCall } from "../auth/calls.ts";
import { nameCluster } from "../hooks/cluster-header.ts";
import { firstKey } from "../hooks/first-key.ts";
import type { Measure } from "../hooks/http-series.ts";
import { tellRate } from "../hooks/rate-limit.ts";
import { isNeverThrottled } from "../hooks/urgent-requests.ts";
import type { HttpServerConfig } from "../options.ts";
import { fleetFeedCall, jsonCall } from "./agent-calls.ts";
import { RelayReply } from "./relay-reply.ts";
import { RelayStream } from "./relay-stream.ts";

/** H183: blocking queries, and all other calls, that agents may have open at one member. */
const WAITS_MAX = 65_536;
const CALLS_MAX = 8_192;
const REFUSAL_LINGER_MS = 500;
const OF_AGENT = "registry:node";

export interface RelayParts {
  readonly config: HttpServerConfig;
  readonly server: Server;
  readonly connections: Connections;
  readonly measure: Measure;
}

interface Route extends RelayedRoute {
  readonly method: string;
  readonly options: RouteRequest["routeOptions"];
}

/** A request gets its caller, its body and its room on the way to its handler. */
type Request = { -readonly [Field in keyof HandledRequest]: HandledRequest[Field] };

export class RelayedRequests {
  readonly #parts: RelayParts;
  readonly #admitted: (stream: CallStream) => void;
  readonly #routes = new Map<string, Route>();
  readonly #waits: CallSlots;
  readonly #calls: CallSlots;
  readonly #backlog = new ClientCounts(2 * CALLS_MAX);
  #count = 0;

  /** Serves the routes that are registered in `app` later. `admitted` is told of each call that gets a place. */
  constructor(app: FastifyInstance, parts: RelayParts, admitted: (stream: CallStream) => void) {
    this.#admitted = admitted;
    this.#parts = parts;
    this.#waits = new CallSlots(WAITS_MAX, parts.connections.strangers);
    this.#calls = new CallSlots(CALLS_MAX, parts.connections.strangers);
    app.addHook("onRoute", (route) => {
      const { access = "public", bodyLimit = SMALL_BODY_BYTES, config, method, url } = route;
      const relayed = config?.isAskedByAgents ? jsonCall(app, route) : config?.relayed;
      if (relayed === undefined || method === "HEAD") return;
      assert(
        access === "credential" || access === OF_AGENT,
        `${url} needs a right, so it can't be relayed`,
      );
      this.#add(String(method), relayed, {
        url,
        bodyLimit: relayed.readBody ? Math.min(bodyLimit, SMALL_BODY_BYTES) : 0,
        config: {
          access,
          isOfConsul: config?.isOfConsul === true,
          isForClients: config?.isForClients === true,
        },
      });
    });
    const ofFeed = { url: FLEET_FEED.path, bodyLimit: 0, config: { access: OF_AGENT } } as const;
    this.#add("GET", fleetFeedCall(parts.config), ofFeed);
    parts.server.metrics
      .series("caucus_http")
      .gaugeBy("relayed_calls", "Open calls of agents' relays.", "kind", () => [
        ["wait", this.#waits.open],
        ["other", this.#calls.open],
      ]);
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
    const raw = new RelayStream(stream, head, socket.remoteAddress);
    const request: Partial<Request> = {
      id: `relay-${++this.#count}`,
      method: route.method,
      url: head.url,
      headers: head.headers,
      params: head.params,
      query: head.query,
      body,
      raw: { socket: raw },
      routeOptions: route.options,
      standing: "user",
      ticket: new Ticket(socket, stream),
    };
    const { config, measure, server } = this.#parts;
    const reply = new RelayReply(request as Request, raw, route, config.logger);
    const { ticket } = reply.request;
    ticket.key = firstKey(reply.request, route.options.url);
    ticket.receivedBytes = body.length;
    raw.once("close", () => {
      const status = reply.statusCode;
      ticket.sentBytes = raw.sentBytes;
      if (reply.sent) measure(reply, { status, isSuccess: status < 400, result: undefined });
      else server.admission.left(ticket, isBlockingQuery(reply.request));
    });
    const begin = (): void => server.admission.admit(this.#applicantOf(stream, route, reply));
    // When a member fails, all of its waits arrive at the others at once.
    if (isBlockingQuery(reply.request)) {
      const { crowd } = server.waits;
      raw.once("close", () => crowd.withdraw(begin));
      crowd.run(begin);
    } else begin();
    return raw;
  }

  #add(method: string, route: RelayedRoute, options: Route["options"]): void {
    this.#routes.set(`${method} ${options.url}`, { ...route, method, options });
  }

  #applicantOf(stream: CallStream, route: Route, reply: RelayReply): Applicant {
    const { config, server } = this.#parts;
    const request: Request = reply.request;
    const refuse = (thrown: unknown): void => void reply.send(thrown as Error);
    return {
      ticket: request.ticket,
      isProbe: false,
      backlog: this.#backlog,
      rateLimit: config.rateLimit,
      screen: () => nameCluster(config.service, request, reply) === undefined,
      tellRate: (limit, verdict) => tellRate(reply, limit, verdict),
      authenticate: () => (server.anybody === undefined ? this.#authenticate(request) : "user"),
      isNeverThrottled: () => isNeverThrottled(request),
      takeSlot: () => this.#takeSlot(reply),
      serve: () => {
        this.#admitted(stream);
        this.#handle(route, reply).catch(refuse);
      },
      refuse,
    };
  }

  async #authenticate(request: Request): Promise<Standing> {
    request.call = newCall(
      request,
      request.ticket.connection,
      isOfAgent(request) ? OF_AGENT : "credential",
    );
    request.caller = (await this.#parts.server.authenticate(request.call)) as Request["caller"];
    request.standing = standingOf(rightsOf(request.caller));
    return request.standing;
  }

  #handle(route: Route, reply: RelayReply): Promise<unknown> {
    const { anybody, budgets } = this.#parts.server;
    const request: Request = reply.request;
    const handle = (): Promise<unknown> => route.handle(request, reply);
    request.caller = (anybody as Request["caller"]) ?? request.caller;
    request.room = new AnswerRoom(reply, budgets, handle);
    request.body = route.readBody?.(request.body as Buffer);
    return handle();
  }

  /** A connection without such a call counts as idle, and may be replaced. */
  #takeSlot(reply: RelayReply): string | undefined {
    const { raw, request } = reply;
    const { caller, client, connection: socket, key } = request.ticket;
    const { connections, server } = this.#parts;
    const slots = isBlockingQuery(request) ? this.#waits : this.#calls;
    const call = { client, standing: request.standing, destroy: (): void => preempt(reply) };
    if (!slots.take(call)) {
      return `agents may have ${slots.max} ${isBlockingQuery(request) ? "blocking queries" : "calls"} open at this member, and one address seven eighths of them`;
    }
    connections.multiplexes(socket, request.standing);
    const relays = connections.relaysOf(socket, isOfAgent(request));
    const watch =
      slots === this.#waits ? server.admission.traffic.openWatch(caller, key) : undefined;
    relays.begin(socket);
    raw.once("close", () => {
      watch?.close();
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

function isOfAgent({ routeOptions }: RouteRequest): boolean {
  return routeOptions.config.access === OF_AGENT;
}

function isBlockingQuery({ method, query, routeOptions }: RouteRequest): boolean {
  return routeOptions.url === FLEET_FEED.path || (method === "GET" && "index" in (query as object));
}
