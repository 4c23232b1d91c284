import { openCallsMax } from "@caucus/base";
import {
  CallPlaces,
  CallSlots,
  type Connections,
  type RequestContext,
  type Server,
} from "@caucus/server";
import type { Exchange } from "./exchange.ts";
import { Status } from "./status.ts";

/** Open calls and streams. As many again may wait for admission. */
const CALLS_MAX = 16_384;
/** Nearly every call has a deadline and ends long before it, so they share one timer. */
const LOOK_EVERY_MS = 100;
const LOG_EVERY_MS = 10_000;

const LATE = new Status("deadlineExceeded", "context deadline exceeded");
const CROWDED = new Status("unavailable", "caucus: too many calls without a credential are open");

/** Limits the number of calls, and ends each at its deadline. */
export class OpenCalls {
  readonly backlog: CallPlaces = new CallPlaces(openCallsMax(CALLS_MAX));
  readonly #server: Server;
  readonly #connections: Connections;
  readonly #slots: CallSlots;
  readonly #deadlines = new Map<Exchange, number>();
  #timer: NodeJS.Timeout | undefined;
  #nextLogMs = 0;

  constructor(server: Server, connections: Connections) {
    const { strangers } = connections;
    this.#server = server;
    this.#connections = connections;
    this.#slots = new CallSlots(openCallsMax(CALLS_MAX), strangers);
    const series = server.metrics.series("caucus_etcd");
    const open = (): number => this.#slots.open + strangers.size;
    series.gauge("calls_open", "Open calls and streams of the etcd API.", open);
  }

  /** Returns the limit if there is no slot. */
  take(exchange: Exchange, context: RequestContext): string | undefined {
    const { client, deadlineMs, standing } = context;
    const call = {
      client,
      connection: context.reserveUser,
      standing,
      destroy: (): void => this.#preempt(exchange, client),
    };
    if (!this.#slots.take(call)) return `${this.#slots.max} calls may be open`;
    if (standing !== "stranger" && this.#server.anybody === undefined)
      this.#connections.multiplexes(exchange.socket, standing);
    if (exchange.timeoutMs !== undefined) {
      this.#deadlines.set(exchange, deadlineMs);
      this.#lookLater();
    }
    context.onClose(() => {
      this.#deadlines.delete(exchange);
      this.#slots.giveBack(call);
    });
    return undefined;
  }

  #preempt(exchange: Exchange, client: string): void {
    exchange.cut(CROWDED);
    if (performance.now() < this.#nextLogMs) return;
    this.#nextLogMs = performance.now() + LOG_EVERY_MS;
    this.#server.config.logger.warn("ended the oldest of many calls without a credential", {
      client,
    });
  }

  #lookLater(): void {
    this.#timer ??= setTimeout(() => {
      // A request that times out in the node says more, so it gets a moment to do that.
      const lateMs = performance.now() - LOOK_EVERY_MS;
      this.#timer = undefined;
      for (const [exchange, deadlineMs] of this.#deadlines) {
        if (deadlineMs <= lateMs && this.#deadlines.delete(exchange)) exchange.cut(LATE);
      }
      if (this.#deadlines.size > 0) this.#lookLater();
    }, LOOK_EVERY_MS).unref();
  }
}
