/**
 * Sends the state of the cluster to each client when it connects, and whenever the state changes.
 * While there are clients, the feed looks at the node's change mark ten times a second, and reads
 * the state only if the mark is new. Several changes between two looks are sent as one.
 */
import { EventClient, type EventClientLimits, type EventSocket } from "./event-client.ts";

const LOOK_EVERY_MS = 100;

export interface EventFeedOptions extends EventClientLimits {
  readonly clientsMax: number;
  /** The state as JSON text; may throw while the node stops. */
  readonly read: () => string;
  /** Stays the same only while the state does. Without a mark, the state is read at every look. */
  readonly mark?: () => string | undefined;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** Calls `run` every `everyMs` until the returned function is called. */
  readonly startTimer: (everyMs: number, run: () => void) => () => void;
}

export class EventFeed {
  readonly #options: EventFeedOptions;
  readonly #clients = new Map<EventSocket, EventClient>();
  #stopTimer: (() => void) | undefined;
  #sequence = 0;
  #mark: string | undefined;
  #state: string | undefined;
  #message: string | undefined;

  constructor(options: EventFeedOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#clients.size;
  }

  get isFull(): boolean {
    return this.#clients.size >= this.#options.clientsMax;
  }

  /** Sends the current state to the new client immediately. */
  add(socket: EventSocket): EventClient {
    const nowMs = this.#options.nowMs();
    const client = new EventClient(socket, this.#options, nowMs);
    this.#clients.set(socket, client);
    this.#stopTimer ??= this.#options.startTimer(LOOK_EVERY_MS, () => this.#turn());
    this.#look();
    client.tell(this.#message, nowMs);
    return client;
  }

  remove(socket: EventSocket): void {
    this.#clients.delete(socket);
    if (this.#clients.size > 0) return;
    this.#stopTimer?.();
    this.#stopTimer = undefined;
  }

  #turn(): void {
    this.#look();
    const nowMs = this.#options.nowMs();
    for (const client of this.#clients.values()) {
      client.tell(this.#message, nowMs);
      client.ping(nowMs);
    }
  }

  #look(): void {
    const state = this.#read();
    if (state === undefined || state === this.#state) return;
    this.#state = state;
    this.#sequence += 1;
    this.#message = `{"kind":"state","sequence":${this.#sequence},"state":${state}}`;
  }

  /** Undefined if nothing has changed, or if the node is stopping and can't report its state. */
  #read(): string | undefined {
    try {
      const mark = this.#options.mark?.();
      if (mark !== undefined && mark === this.#mark) return undefined;
      const state = this.#options.read();
      this.#mark = mark;
      return state;
    } catch {
      return undefined;
    }
  }
}
