import type { Socket } from "node:net";
import type { CaucusError } from "@caucus/base";
import type { TimeSlices, WorkClass } from "@caucus/node";
import { clientNetwork } from "./client-network.ts";

/**
 * How many health checks and metrics requests of one client may overtake other requests per second.
 * A request on a new connection counts twice.
 */
const PROBES_PER_SECOND = 100;

/**
 * H28: health checks and metrics requests overtake all other requests. A client that sends hundreds
 * per second is not a monitor: the rest of its checks wait like ordinary requests, so that the
 * checks of other clients overtake them too.
 */
export class ProbeLane {
  readonly #slices: Pick<TimeSlices, "run">;
  readonly #nowMs: () => number;
  /** For each client, the number of requests that have overtaken others in this second. */
  readonly #passed = new Map<string, number>();
  readonly #exempt = new WeakSet<Socket>();
  #secondMs: number = Number.NEGATIVE_INFINITY;

  constructor(slices: Pick<TimeSlices, "run">, nowMs: () => number = () => performance.now()) {
    this.#slices = slices;
    this.#nowMs = nowMs;
  }

  /** Health checks on this connection always overtake. The caller limits how many there can be. */
  exempt(socket: Socket): void {
    this.#exempt.add(socket);
  }

  /** Like `TimeSlices.run`, for work caused by a request or a new connection on `socket`. */
  run(socket: Socket, of: WorkClass, work: (refusal?: CaucusError) => void): void {
    this.#slices.run(of === "watching" && !this.#mayPass(socket) ? "ordinary" : of, work);
  }

  #mayPass(socket: Socket): boolean {
    if (this.#exempt.has(socket)) return true;
    const nowMs = this.#nowMs();
    if (nowMs - this.#secondMs >= 1_000) {
      this.#secondMs = nowMs;
      this.#passed.clear();
    }
    const client = clientNetwork(socket.remoteAddress);
    const passed = this.#passed.get(client) ?? 0;
    if (passed >= PROBES_PER_SECOND) return false;
    this.#passed.set(client, passed + 1);
    return true;
  }
}
