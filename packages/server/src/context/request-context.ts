import type { Socket } from "node:net";
import { CaucusError, wholeResponseBytesNow } from "@caucus/base";
import { INVALID_CREDENTIAL } from "@caucus/kv";
import {
  type Caller,
  type RequestContext as NodeRequest,
  REFUSED_WITHOUT_RAFT,
  type RequiredPermission,
  type Standing,
  uncheckedCaller,
} from "@caucus/node";
import type { Call } from "../limits/call.ts";
import { drainOf } from "../limits/certificate-drain.ts";
import { addressCaller, clientNetwork } from "../limits/client-network.ts";
import type { RateLimit } from "../limits/rate-limiter.ts";
import type { Budgets, Resources } from "../memory/budgets.ts";
import type { Channel } from "../memory/read-progress.ts";
import { Reservation } from "../memory/reservation.ts";
import { isAgentsOwn, type Route } from "./route.ts";

/** The reasons for which a wait or a stream ends although its client could go on, on another connection. */
export const STOPPING: CaucusError = new CaucusError("unavailable", "the node is stopping");
export const EXPIRING: CaucusError = new CaucusError(
  "unavailable",
  "the certificate of this connection expires, or was replaced",
);

export function isDismissal(error: CaucusError): boolean {
  return error === STOPPING || error === EXPIRING;
}

/** The caller of a request that has not been authenticated. */
const NOBODY: Caller = {
  ...uncheckedCaller(REFUSED_WITHOUT_RAFT),
  denial: () => INVALID_CREDENTIAL,
  hasAtOnce: () => false,
};

/** What the requests of HTTP, of the relays or of the etcd port share. */
export interface Entrance {
  readonly server: {
    readonly budgets: Budgets;
    readonly stopping: AbortSignal;
    readonly lasting: Set<RequestContext>;
  };
  readonly rateLimit: RateLimit | undefined;
  /** Smaller responses count in no budget, because the number of open requests bounds their total. */
  readonly uncountedBytes: number;
  /** The longest wait for memory. Default: until the deadline. */
  readonly memoryWaitMsMax?: number;
}

/** What a protocol knows of one request. */
export interface Transport {
  readonly socket: Socket;
  /** Its own stream, if a client that reads nothing is to lose only that. Default: the socket. */
  readonly channel?: Channel;
  readonly request: { readonly isOpen: boolean };
  /** How long its client waits. Undefined if the client has not said. */
  readonly timeoutMs?: number | undefined;
  /** For each call of the node. Default: `timeoutMs`. */
  readonly stepTimeoutMs?: number;
  /** Counts only on a route of the kind `wait`. */
  readonly asksToWait: boolean;
  /** Whether its client goes on sending messages, as on a WebSocket. */
  readonly carriesMessages?: boolean;
}

/** A response that is this much larger than was reserved for it does not wait again. It is counted when it is sent. */
const ESTIMATE_SLACK = 1.5;

/** The name of each connection as a caller, so that no request has to build and hash it. */
const addressCallers = new WeakMap<Socket, string>();

/** One request of any protocol: its caller, its deadline, its cancellation and its memory. */
export class RequestContext implements NodeRequest {
  readonly entrance: Entrance;
  readonly route: Route;
  readonly transport: Transport;
  readonly connection: Socket;
  readonly client: string;
  readonly arrivedMs: number = performance.now();
  readonly isWaiting: boolean;
  /** A wait or a stream: it takes as long as its client likes. */
  readonly isLasting: boolean;
  /** On the clock of `performance.now`. */
  deadlineMs: number;
  stage: "new" | "queued" | "refused" | "admitted" = "new";
  /** `traffic`: its client has left, and it is counted only in `caucus top`. */
  recorded: "nothing" | "traffic" | "all" = "nothing";
  /** These three are known once the request is admitted. A public route has no caller, and no call. */
  caller: Caller = NOBODY;
  standing: Standing = "user";
  call: Call | undefined;
  turnMs = 0;
  logIndex = 0;
  confirmMs = 0;
  /** How long a throttle has delayed it; undefined if none has judged it. */
  throttledMs: number | undefined;
  /** For `caucus top`: what `keyOf` of its route has found, and the sizes of its messages. */
  key: unknown;
  receivedBytes = 0;
  sentBytes = 0;
  /** Both are undefined once it is closed. */
  #onClose: (() => void)[] | undefined = [];
  #onEnd: ((error: CaucusError) => void)[] | undefined = [];
  #dismissal: CaucusError | undefined;
  #revocation: CaucusError | undefined;
  #body: Reservation | undefined;
  #response: Reservation | undefined;

  constructor(entrance: Entrance, route: Route, transport: Transport) {
    this.entrance = entrance;
    this.route = route;
    this.transport = transport;
    this.connection = transport.socket;
    this.client = clientNetwork(transport.socket.remoteAddress);
    this.isWaiting = route.kind === "wait" && transport.asksToWait;
    this.isLasting =
      this.isWaiting || route.kind === "stream" || transport.carriesMessages === true;
    this.deadlineMs = this.arrivedMs + (transport.timeoutMs ?? Number.POSITIVE_INFINITY);
  }

  get isOpen(): boolean {
    return this.#onClose !== undefined && this.transport.request.isOpen;
  }

  /** H262: the connection as which it may use the reserve of call slots, unless it would stay there. */
  get reserveUser(): Socket | undefined {
    return this.isLasting && this.route.kind !== "renewal" ? undefined : this.connection;
  }

  /** Its user once that is proved, and else its address. All anonymous clients would be one user. */
  get callerName(): string {
    const { client, connection } = this;
    const call = this.standing === "user" ? this.call : undefined;
    const known = call?.caller?.permissions?.user ?? addressCallers.get(connection);
    if (known !== undefined) return known;
    const name = addressCaller(client);
    addressCallers.set(connection, name);
    return name;
  }

  /** For all that the request asks of the node. Each use gives a new object, which the caller may extend. */
  get options(): { timeoutMs: number | undefined; context: RequestContext } {
    const { stepTimeoutMs, timeoutMs } = this.transport;
    return { timeoutMs: stepTimeoutMs ?? timeoutMs, context: this };
  }

  /** Is aborted when the request is closed. */
  get signal(): AbortSignal {
    const closed = new AbortController();
    this.onClose(() => closed.abort());
    return closed.signal;
  }

  leftMs(): number {
    const { deadlineMs } = this;
    return deadlineMs === Number.POSITIVE_INFINITY ? deadlineMs : deadlineMs - performance.now();
  }

  check(): void {
    if (this.#revocation !== undefined) throw this.#revocation;
    if (!this.isOpen) throw new CaucusError("aborted", "the client has gone");
    if (performance.now() < this.deadlineMs) return;
    const message = `the request was not finished within its timeout of ${this.transport.timeoutMs} ms`;
    throw new CaucusError("timeout", message);
  }

  /** H151: a client can hold back its body, or wait for memory, until its route's permission has ended. */
  async authorizeAgain(): Promise<void> {
    await this.call?.caller?.require(this.call.required);
  }

  /** Calls `closed` when the response is sent or the client has gone; at once if that has happened. */
  onClose(closed: () => void): void {
    if (this.#onClose?.push(closed) === undefined) closed();
  }

  /** For its protocol. A closed stream lives until a full collection, so no listener may keep its pages. */
  close(): void {
    const listeners = this.#onClose ?? [];
    this.#onClose = this.#onEnd = undefined;
    for (const closed of listeners) closed();
  }

  /** Calls `end` if the request must end early, also if that is so already. It may be called again. */
  onEnd(end: (error: CaucusError) => void): void {
    this.#onEnd?.push(end);
    const error = this.#revocation ?? this.#dismissal;
    if (error !== undefined) end(error);
  }

  /** Calls `last` before the protocol ends a request whose client will go on elsewhere. */
  beforeDismissal(last: () => void): void {
    this.#onEnd?.unshift((error) => isDismissal(error) && last());
  }

  /** Like `onEnd`, for a response that is finished even if the node stops. */
  onRevoked(end: (error: CaucusError) => void): void {
    this.onEnd((error) => error === this.#revocation && end(error));
  }

  end(error: CaucusError): void {
    if (isDismissal(error)) this.#dismissal = error;
    else this.#revocation = error;
    for (const end of this.#onEnd ?? []) end(error);
  }

  /** H156, N105: ends the request when the node stops, or its connection is drained for a certificate. */
  endWithConnection(): void {
    const { lasting, stopping } = this.entrance.server;
    if (lasting.has(this)) return;
    lasting.add(this);
    const forget = drainOf(this.connection)?.on("end", () => this.end(EXPIRING));
    this.onClose(() => lasting.delete(this) && forget?.());
    if (stopping.aborted) this.end(STOPPING);
  }

  /**
   * N101: ends the request once its caller lacks one of the permissions. Never for a write, whose outcome
   * its client must learn. Only `isStream` counts it towards its user's streams.
   * @throws CaucusError like `Caller.hold`
   */
  endWithout(permissions: readonly RequiredPermission[], isStream: boolean): void {
    const hold = this.caller.hold(permissions, (error) => this.end(error), isStream);
    this.onClose(() => hold.release());
  }

  /** A new reservation in a budget of its caller. It is closed with the request. */
  reservation(use: keyof Resources): Reservation {
    const { budgets } = this.entrance.server;
    const reservation = new Reservation(
      budgets[isAgentsOwn(this.route) && this.standing === "user" ? "agent" : this.standing][use],
      this.transport.channel ?? this.connection,
      this.standing === "guest" && use !== "events" ? budgets.user[use] : undefined,
    );
    this.onClose(() => reservation.close());
    return reservation;
  }

  /** For how long the request may wait for memory from now; undefined: until it is closed. */
  memoryWaitMs(
    msMax: number = this.entrance.memoryWaitMsMax ?? Number.POSITIVE_INFINITY,
  ): number | undefined {
    const waitMs = Math.min(this.leftMs(), msMax);
    return Number.isFinite(waitMs) ? waitMs : undefined;
  }

  /** H31: the memory of its body, or of its latest message. */
  get body(): Reservation {
    this.#body ??= this.reservation("requests");
    return this.#body;
  }

  /**
   * H29: reserves memory for a response of this size, in place of what it had. Returns a promise only if it has to
   * wait, and the caller must then drop what it has built.
   */
  hold(bytes: number): Promise<void> | undefined {
    const response = this.#responseOf(bytes);
    if (response === undefined || bytes <= ESTIMATE_SLACK * response.size) return undefined;
    response.giveBack();
    return response.hold(bytes, this.memoryWaitMs());
  }

  /**
   * H29: a write has reserved for its result before it was proposed, but the writes before it can make that grow for a
   * whole crowd at once. It can't wait any more, so it is kept unless the budget is far exceeded.
   */
  tryKeep(bytes: number): boolean {
    const response = this.#responseOf(bytes);
    if (response === undefined || bytes <= ESTIMATE_SLACK * response.size) return true;
    const { responses } = this.entrance.server.budgets[this.standing];
    if (responses.bytes > 2 * responses.max + wholeResponseBytesNow()) return false;
    response.giveBack();
    response.resize(bytes);
    return true;
  }

  giveBack(): void {
    this.#response?.giveBack();
  }

  /** Counts a response that is sent now, whatever was reserved. All of it is held until the request ends. */
  sending(bytes: number): void {
    (this.#responseOf(bytes) ?? this.#response)?.send(bytes);
  }

  #responseOf(bytes: number): Reservation | undefined {
    if (bytes <= this.entrance.uncountedBytes) return undefined;
    this.#response ??= this.reservation("responses");
    return this.#response;
  }
}
