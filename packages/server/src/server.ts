import { setMaxListeners } from "node:events";
import type { Socket } from "node:net";
import { assert, onMemoryShort } from "@caucus/base";
import {
  type Caller,
  type NodeApi,
  type Right,
  standingOf,
  uncheckedCaller,
  type WatchRequest,
} from "@caucus/node";
import { Admission } from "./admission/admission.ts";
import { Auditor } from "./audit/auditor.ts";
import { AccessRefusals } from "./auth/access-refusals.ts";
import { Authenticator } from "./auth/authenticator.ts";
import { ClientMistakes } from "./auth/client-mistakes.ts";
import { followExpiry } from "./auth/credential-expiry.ts";
import { Passwords } from "./auth/passwords.ts";
import { type RequestContext, STOPPING } from "./context/request-context.ts";
import { REQUEST_BYTES_MAX } from "./defaults.ts";
import type { Call } from "./limits/call.ts";
import { HostNames } from "./limits/host-names.ts";
import { ProbeLane } from "./limits/probe-lane.ts";
import { RateLimiter } from "./limits/rate-limiter.ts";
import { LockWaits } from "./locks/lock-waits.ts";
import { type Budgets, createBudgets } from "./memory/budgets.ts";
import { Exporter } from "./metrics/exporter.ts";
import { resolveServerConfig, type ServerConfig, type ServerOptions } from "./options.ts";
import { LongResponses } from "./responses/long-responses.ts";
import { LargeMessages } from "./streams/large-messages.ts";
import { type WatchOutlet, WatchStream } from "./streams/watch-stream.ts";
import { ELECTION_WAIT_MS } from "./waits/leader-contact.ts";
import { Waits } from "./waits/waits.ts";

/** What the protocols of one node share. It opens no port: each protocol is an adapter on it. */
export class Server {
  readonly config: ServerConfig;
  /** Checks no rights. On an agent, it refuses every call. */
  readonly service: NodeApi;
  /** The caller of all clients if the node has no secret. */
  readonly anybody: Caller | undefined;
  readonly hostNames: HostNames;
  readonly budgets: Budgets;
  readonly longResponses: LongResponses;
  /** The open waits and streams. A signal would search its listeners for each that comes or goes. */
  readonly lasting: Set<RequestContext> = new Set();
  /** Lets health checks overtake. */
  readonly lane: ProbeLane;
  readonly rates: RateLimiter = new RateLimiter();
  /** Undefined without an audit log. */
  readonly auditor: Auditor | undefined;
  readonly refusals: AccessRefusals;
  readonly mistakes: ClientMistakes;
  /** Undefined except on a member with a secret. */
  readonly passwords: Passwords | undefined;
  readonly locks: LockWaits;
  readonly metrics: Exporter;
  readonly admission: Admission;
  #waits: Waits | undefined;
  readonly #authenticator: Authenticator | undefined;
  readonly #large = new WeakMap<object, LargeMessages>();
  readonly #stopping = new AbortController();

  constructor(options: ServerOptions) {
    this.config = resolveServerConfig(options);
    const { access, audit, bodyLimitBytes, jwt, logger, security, service, slices } = this.config;
    this.service = service;
    this.anybody = security === undefined ? uncheckedCaller(service) : undefined;
    this.hostNames = new HostNames(options.hosts ?? []);
    this.budgets = createBudgets(bodyLimitBytes ?? REQUEST_BYTES_MAX, logger);
    this.longResponses = new LongResponses(slices);
    const forget = onMemoryShort(() => this.longResponses.shrink());
    this.#stopping.signal.addEventListener("abort", forget);
    this.lane = new ProbeLane(slices);
    this.auditor = audit && new Auditor(audit);
    this.refusals = new AccessRefusals(this.auditor);
    this.mistakes = new ClientMistakes(this.refusals, logger);
    this.locks = new LockWaits(this.service, (work) =>
      this.waits.whileLed(undefined, { leaderlessMsMax: ELECTION_WAIT_MS }, work),
    );
    this.metrics = new Exporter(this.config, this.refusals, this.budgets);
    this.admission = new Admission(this);
    const { auditor, mistakes, refusals } = this;
    this.#authenticator =
      security &&
      access &&
      new Authenticator({ access, auditor, jwt, mistakes, refusals, security });
    this.passwords = security && access && new Passwords({ access, auditor, refusals, security });
    // Each open stream listens to it.
    setMaxListeners(0, this.stopping);
  }

  /** Made when first needed, because it follows the leader with a timer. */
  get waits(): Waits {
    this.#waits ??= new Waits(this);
    return this.#waits;
  }

  /** Aborted when streams must end, because the node stops. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  /**
   * Returns the only way of a client to keys and leases; a promise only if it has to wait.
   * @throws CaucusError unless the client has the access that the call needs
   */
  authenticate(call: Call): Caller | Promise<Caller> {
    if (this.anybody !== undefined) return this.anybody;
    const { access } = this.config;
    assert(
      this.#authenticator !== undefined && access !== undefined,
      "a server with `security` needs `access` too",
    );
    const caller = this.#authenticator.authenticate(call);
    return caller instanceof Promise
      ? caller.then((found) => followExpiry(access, call, found))
      : followExpiry(access, call, caller);
  }

  /** For a public call that tells more to those who have this right. Counts and records nothing. */
  async hasRight(call: Call, right: Right): Promise<boolean> {
    return this.#authenticator?.hasRight(call, right) ?? this.anybody !== undefined;
  }

  /**
   * Opens a watch whose messages go to a client on `socket`. `require` the reading of its range first.
   * @throws CaucusError like `KeyValues.watch`
   */
  watch(caller: Caller, request: WatchRequest, socket: Socket, outlet: WatchOutlet): WatchStream {
    const { channel = socket, context } = outlet;
    const { events } = this.budgets[standingOf(caller)];
    const large = this.#large.get(channel) ?? new LargeMessages(socket, events);
    this.#large.set(channel, large);
    const stream = new WatchStream(caller.keyValues, request, large, outlet);
    if (context)
      stream.measure(this.admission.traffic.openWatch(context.callerName, request.range.from));
    return stream;
  }

  /** Ends the waits for locks, whose claims keep their places, and then all other streams. */
  endStreams(): void {
    this.locks.close();
    this.#stopping.abort();
    for (const context of this.lasting) context.end(STOPPING);
  }
}
