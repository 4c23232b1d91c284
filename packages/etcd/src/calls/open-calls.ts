import { clientNetwork, clientShareOf, type Server } from "@caucus/server";
import type { Connections } from "@caucus/server/internal";
import type { Exchange } from "./exchange.ts";
import { Status } from "./status.ts";

/** Open calls and streams. */
const CALLS_MAX = 16_384;
const CLIENT_CALLS_MAX: number = clientShareOf(CALLS_MAX);
/** Nearly every call has a deadline and ends long before it, so they share one timer. */
const LOOK_EVERY_MS = 100;
const LOG_EVERY_MS = 10_000;

const LATE = new Status("deadlineExceeded", "context deadline exceeded");
const CROWDED = new Status("unavailable", "caucus: too many calls without a credential are open");

/** Limits the number of calls, and ends each at its deadline. */
export class OpenCalls {
  readonly #server: Server;
  readonly #strangers: Connections["strangers"];
  readonly #ofClient = new Map<string, number>();
  readonly #deadlines = new Map<Exchange, number>();
  #timer: NodeJS.Timeout | undefined;
  #open = 0;
  #nextLogMs = 0;

  constructor(server: Server, { strangers }: Connections) {
    this.#server = server;
    this.#strangers = strangers;
    const series = server.metrics.series("caucus_etcd");
    const open = (): number => this.#open + strangers.size;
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
    if (this.#open >= CALLS_MAX || (this.#ofClient.get(client) ?? 0) >= CLIENT_CALLS_MAX) return;
    this.#count(client, 1);
    return () => this.#count(client, -1);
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

  #count(client: string, calls: number): void {
    const ofClient = (this.#ofClient.get(client) ?? 0) + calls;
    this.#open += calls;
    if (ofClient > 0) this.#ofClient.set(client, ofClient);
    else this.#ofClient.delete(client);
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
