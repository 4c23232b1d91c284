import type { Socket } from "node:net";
import { CaucusError } from "@caucus/base";
import type { RequestTicket, Standing } from "@caucus/node/internal";
import { clientNetwork } from "./client-network.ts";

/** What a protocol knows of the life of one request. */
interface Lifetime {
  readonly isOpen: boolean;
  /** Counts from the arrival. Undefined if the request lasts for as long as its client stays. */
  readonly timeoutMs?: number | undefined;
}

/** The client, deadline and cancellation of one request. Its steps ask it, so it needs no timer or signal. */
export class Ticket implements RequestTicket {
  readonly connection: Socket;
  readonly client: string;
  readonly arrivedMs: number = performance.now();
  stage: "new" | "queued" | "refused" | "admitted" = "new";
  /** Known once the request is admitted. */
  standing: Standing = "user";
  isRecorded = false;
  turnMs = 0;
  logIndex = 0;
  confirmMs = 0;
  readonly #lifetime: Lifetime;

  constructor(connection: Socket, lifetime: Lifetime) {
    this.connection = connection;
    this.client = clientNetwork(connection.remoteAddress);
    this.#lifetime = lifetime;
  }

  get isOpen(): boolean {
    return this.#lifetime.isOpen;
  }

  /** On the clock of `performance.now`. */
  get deadlineMs(): number {
    return this.arrivedMs + (this.#lifetime.timeoutMs ?? Number.POSITIVE_INFINITY);
  }

  check(): void {
    if (!this.isOpen) throw new CaucusError("aborted", "the client has gone");
    if (performance.now() < this.deadlineMs) return;
    const message = `the request was not finished within its timeout of ${this.#lifetime.timeoutMs} ms`;
    throw new CaucusError("timeout", message);
  }
}
