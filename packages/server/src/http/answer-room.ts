import { LIST_BYTES_MAX } from "@caucus/kv";
import type { Budgets } from "../memory/budgets.ts";
import type { MemoryBudget } from "../memory/memory-budget.ts";
import { Reservation } from "../memory/reservation.ts";
import type { RouteReply, RouteRequest } from "./exchange.ts";

/** Answers up to this size are not counted: the number of connections already bounds their total. */
export const SMALL_ANSWER_BYTES: number = 16 * 1_024;
/** Shorter than the idle timeout of a connection. */
const WAIT_MS_MAX = 60_000;

export function isRead(request: RouteRequest): boolean {
  const { method } = request;
  return (
    method === "GET" ||
    method === "HEAD" ||
    (method === "POST" && request.routeOptions.config.onlyReads === true)
  );
}

/** A reservation that ends with the request. */
export function reservationOf({ raw, request }: RouteReply, budget: MemoryBudget): Reservation {
  const reservation = new Reservation(budget, request.raw.socket);
  if (raw.closed) reservation.close();
  else raw.once("close", () => reservation.close());
  return reservation;
}

/** For how long a request waits for memory: `msMax`, unless its `timeout_ms` is shorter. */
export function roomWaitMs({ request }: RouteReply, msMax: number = WAIT_MS_MAX): number {
  const timeoutMs = Number(Object(request.query).timeout_ms);
  return timeoutMs > 0 ? Math.min(timeoutMs, msMax) : msMax;
}

/** H29: the memory for the answer to one request, which is made before its handler runs. */
export class AnswerRoom {
  readonly #reply: RouteReply;
  readonly #budgets: Pick<Budgets, "answers" | "lists">;
  readonly #runAgain: () => Promise<unknown>;
  /** The headers that do not come from the handler. Only a read runs again, so only it needs them. */
  readonly #headers: object | undefined;
  #reservation: Reservation | undefined;

  /** `repeat` runs the handler again, and sends its answer. */
  constructor(reply: RouteReply, budgets: Budgets, repeat: () => Promise<unknown>) {
    this.#runAgain = repeat;
    this.#reply = reply;
    this.#budgets = budgets.of[reply.request.standing];
    this.#headers = isRead(reply.request) ? reply.getHeaders() : undefined;
  }

  get reservation(): Reservation {
    this.#reservation ??= reservationOf(this.#reply, this.#budgets.answers);
    return this.#reservation;
  }

  /** For `WriteOptions.room`. */
  hold(bytes: number): Promise<void> | undefined {
    if (bytes <= SMALL_ANSWER_BYTES) return undefined;
    return this.reservation.hold(bytes, roomWaitMs(this.#reply));
  }

  /** Waits for the memory of one page, which a streamed list keeps until its end. */
  async holdPage(): Promise<void> {
    const page = reservationOf(this.#reply, this.#budgets.lists);
    await page.hold(LIST_BYTES_MAX, roomWaitMs(this.#reply));
    page.send(LIST_BYTES_MAX);
  }

  /**
   * Whether an answer of this size may be sent now. If not, the caller must drop it, and the handler
   * runs again once there is room. It is too late for that if the request may have changed something.
   */
  admits(bytes: number): boolean {
    const [reply, headers] = [this.#reply, this.#headers];
    if (reply.statusCode !== 200 || headers === undefined) return true;
    const held = this.reservation.hold(bytes, roomWaitMs(reply));
    if (held === undefined) return true;
    for (const name in reply.getHeaders()) if (!(name in headers)) reply.removeHeader(name);
    this.#repeat(held).catch((thrown: Error) => void reply.send(thrown));
    return false;
  }

  async #repeat(held: Promise<void>): Promise<void> {
    const { request } = this.#reply;
    await held;
    // H151: a right may have ended meanwhile.
    await request.call?.caller?.require(request.call.required);
    await this.#runAgain();
  }
}
