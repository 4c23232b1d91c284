import type { Socket } from "node:net";
import {
  type Allowance,
  type CaucusError,
  type Scheduler,
  TokenBuckets,
  type WorkClass,
} from "@caucus/base";
import { clientNetwork } from "./client-network.ts";

/**
 * How many health checks and metrics requests of one client may overtake other requests per second.
 * A request on a new connection counts twice.
 */
const PROBES: Allowance = { perSecond: 100, burst: 100 };
const CLIENTS_MAX = 10_000;

/**
 * H28: health checks and metrics requests overtake all other requests. A client that sends hundreds
 * per second is not a monitor: the rest of its checks wait like ordinary requests, so that the
 * checks of other clients overtake them too.
 */
export class ProbeLane {
  readonly #slices: Pick<Scheduler, "run">;
  readonly #passed: TokenBuckets;
  readonly #exempt = new WeakSet<Socket>();

  constructor(slices: Pick<Scheduler, "run">, nowMs: () => number = () => performance.now()) {
    this.#slices = slices;
    this.#passed = new TokenBuckets(CLIENTS_MAX, nowMs);
  }

  /** Health checks on this connection always overtake. The caller limits how many there can be. */
  exempt(socket: Socket): void {
    this.#exempt.add(socket);
  }

  /** Like `Scheduler.run`, for work caused by a request or a new connection on `socket`. */
  run(socket: Socket, of: WorkClass, work: (refusal?: CaucusError) => void): void {
    this.#slices.run(of === "watching" && !this.mayPass(socket) ? "ordinary" : of, work);
  }

  /** Whether a health check may overtake now. Counts it if so. */
  mayPass(socket: Socket): boolean {
    if (this.#exempt.has(socket)) return true;
    return this.#passed.spendIfCovered(clientNetwork(socket.remoteAddress), PROBES, 1);
  }
}
