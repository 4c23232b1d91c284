/**
 * N105: a client shows its certificate only in a handshake. So its connection is drained shortly before
 * that certificate expires, and the client comes back with the one that it has by then. Likewise, only a
 * handshake shows whether a client trusts the CA of a new secret, so a swap of the secret drains it too.
 */
import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { EXPIRY_WARNING_MS_MAX } from "@caucus/node";

/**
 * How long before the expiry a connection stops taking calls, and ends its waits and streams. The first
 * stage leaves a slow write time to be applied. The others are for a client that has come back with
 * the same certificate, and may still get a new one.
 */
const STAGES = [
  { drainMs: 10_000, endMs: 1_500 },
  { drainMs: 2_000, endMs: 1_500 },
  { drainMs: 0, endMs: 0 },
] as const;
/** For a certificate that TLS has accepted by this node's clock, after its end by the cluster's date. */
const LATE_MS = 1_000;
/** Only a new handshake shows that a certificate is renewed, and that its warning can end. */
const HANDSHAKE_EVERY_MS = 3_600_000;
const LOOK_MS_MIN = 100;
/** Timers don't follow a clock that is set. */
const LOOK_MS_MAX = 60_000;

/** After a swap, connections are drained at random within this time, or more slowly if they are a crowd. */
const SPREAD_MS_MIN = 5_000;
const SPREAD_MS_PER_CONNECTION = 2;
/** Time for the client to learn of the drain, so that it repeats no wait on the same connection. */
const END_AFTER_MS = 1_000;

/** `drain`: new calls must go to a new connection. `end`: waits and streams must move there too. */
type Phase = "drain" | "end";

const drains = new WeakMap<object, CertificateDrain>();

/** Undefined without TLS. */
export function drainOf(socket: object | undefined): CertificateDrain | undefined {
  return socket && drains.get(socket);
}

export class CertificateDrain {
  readonly #socket: Socket;
  readonly #listeners = { drain: new Set<() => void>(), end: new Set<() => void>() };
  #isDraining = false;

  constructor(socket: Socket) {
    this.#socket = socket;
    drains.set(socket, this);
  }

  /** Calls `listener` once, even if the phase has begun already. Returns the function that removes it. */
  on(phase: Phase, listener: () => void): () => void {
    if (phase === "drain" && this.#isDraining) listener();
    else this.#listeners[phase].add(listener);
    return () => this.#listeners[phase].delete(listener);
  }

  begin(): void {
    this.#isDraining = true;
    this.#tell("drain");
  }

  /** In the last phase, the connection is closed as soon as `mayClose` holds. */
  schedule(expiresAtMs: number, dateMs: () => number, mayClose: () => boolean): void {
    this.#follow(datesOf(expiresAtMs, dateMs()), dateMs, mayClose);
  }

  /** Like `schedule`, within seconds. `crowd` is the number of connections that may be drained with it. */
  scheduleSoon(crowd: number, mayClose: () => boolean): void {
    const nowMs = (): number => performance.now();
    const spreadMs = Math.max(SPREAD_MS_MIN, crowd * SPREAD_MS_PER_CONNECTION);
    const drain = nowMs() + Math.random() * spreadMs;
    this.#follow({ drain, end: drain + END_AFTER_MS }, nowMs, mayClose);
  }

  #follow(dates: Record<Phase, number>, dateMs: () => number, mayClose: () => boolean): void {
    let timer: NodeJS.Timeout;
    const look = (): void => {
      const nowMs = dateMs();
      if (nowMs >= dates.drain) this.begin();
      if (nowMs >= dates.end) {
        this.#tell("end");
        if (mayClose()) this.#socket.destroy();
      }
      const leftMs = (this.#isDraining ? dates.end : dates.drain) - nowMs;
      if (this.#socket.destroyed) return;
      timer = setTimeout(look, leftMs > 0 ? Math.min(leftMs, LOOK_MS_MAX) : LOOK_MS_MIN).unref();
    };
    this.#socket.once("close", () => clearTimeout(timer));
    look();
  }

  #tell(phase: Phase): void {
    const listeners = [...this.#listeners[phase]];
    this.#listeners[phase].clear();
    for (const listener of listeners) listener();
  }
}

function datesOf(expiresAtMs: number, nowMs: number): Record<Phase, number> {
  const stage = STAGES.find(({ drainMs }) => nowMs < expiresAtMs - drainMs);
  if (stage === undefined) return { drain: nowMs + LATE_MS, end: nowMs + LATE_MS };
  const handshakeMs = Math.max(nowMs + HANDSHAKE_EVERY_MS, expiresAtMs - EXPIRY_WARNING_MS_MAX);
  return {
    drain: Math.min(handshakeMs, expiresAtMs - stage.drainMs),
    end: expiresAtMs - stage.endMs,
  };
}

/** HTTP/1.1 drains a connection by sending `Connection: close` with its last answer. */
export function drainHttp1(server: Server): void {
  const latest = new WeakMap<Socket, ServerResponse>();
  server.prependListener("request", ({ socket }, response) => {
    const drain = drainOf(socket);
    if (drain === undefined) return;
    // A pipelined request must get its answer too.
    const before = latest.get(socket);
    if (before !== undefined) before.shouldKeepAlive = true;
    latest.set(socket, response);
    const forget = drain.on("drain", () => {
      if (latest.get(socket) === response) response.shouldKeepAlive = false;
    });
    response.once("close", () => {
      forget();
      if (latest.get(socket) === response) latest.delete(socket);
    });
  });
}
