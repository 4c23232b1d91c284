import { clientNetwork, type Server } from "@caucus/server";
import { CallPlaces, type Connections } from "@caucus/server/internal";
import type { Exchange } from "./exchange.ts";
import { Status } from "./status.ts";

/** Open calls and streams. */
const CALLS_MAX = 16_384;
/** Nearly every call has a deadline and ends long before it, so they share one timer. */
const LOOK_EVERY_MS = 100;
const LOG_EVERY_MS = 10_000;

const LATE = new Status("deadlineExceeded", "context deadline exceeded");
const CROWDED = new Status("unavailable", "caucus: too many calls without a credential are open");

/** Limits the number of calls, and ends each at its deadline. */
export class OpenCalls {
  readonly #server: Server;
  readonly #strangers: Connections["strangers"];
  readonly #places = new CallPlaces(CALLS_MAX);
  readonly #deadlines = new Map<Exchange, number>();
  #timer: NodeJS.Timeout | undefined;
  #nextLogMs = 0;

  constructor(server: Server, { strangers }: Connections) {
    this.#server = server;
    this.#strangers = strangers;
    const series = server.metrics.series("caucus_etcd");
    const open = (): number => this.#places.open + strangers.size;
    series.gauge("calls_open", "Open calls and streams of the etcd API.", open);
  }

  /** Returns false if there is no place. H104: strangers take none of those of users. */
  admit(exchange: Exchange, isStranger: boolean): boolean {
    const leave = isStranger ? this.#admitStranger(exchange) : this.#admitUser(exchange);
    if (leave === undefined) return false;
    if (exchange.timeoutMs !== undefined) {
      this.#deadlines.set(exchange, performance.now() + exchange.timeoutMs);
      this.#lookLater();
    }
    exchange.onClose(() => {
      this.#deadlines.delete(exchange);
      leave();
    });
    return true;
  }

  #admitUser({ socket }: Exchange): (() => void) | undefined {
    const client = clientNetwork(socket.remoteAddress);
    return this.#places.take(client) ? () => this.#places.giveBack(client) : undefined;
  }

  #admitStranger(exchange: Exchange): () => void {
    const destroy = (): void => {
      exchange.cut(CROWDED);
      if (performance.now() < this.#nextLogMs) return;
      this.#nextLogMs = performance.now() + LOG_EVERY_MS;
      const fields = { client: clientNetwork(exchange.socket.remoteAddress) };
      this.#server.config.logger.warn(
        "ended the oldest of many calls without a credential",
        fields,
      );
    };
    const stranger = { destroy };
    this.#strangers.enter(stranger);
    return () => this.#strangers.leave(stranger);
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
