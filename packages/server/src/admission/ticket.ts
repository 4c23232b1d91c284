import type { Socket } from "node:net";
import { CaucusError } from "@caucus/base";
import { type RequestTicket, rightsOf, type Standing } from "@caucus/node/internal";
import type { Call } from "./call.ts";
import { addressCaller, clientNetwork } from "./client-network.ts";

/** What a protocol knows of the life of one request. */
interface Lifetime {
  readonly isOpen: boolean;
  /** Counts from the arrival. Undefined if the request lasts for as long as its client stays. */
  readonly timeoutMs?: number | undefined;
}

/** The name of each connection as a caller, so that no request has to build and hash it. */
const addressCallers = new WeakMap<Socket, string>();

/** The client, deadline and cancellation of one request. Its steps ask it, so it needs no timer or signal. */
export class Ticket implements RequestTicket {
  readonly connection: Socket;
  readonly client: string;
  readonly arrivedMs: number = performance.now();
  stage: "new" | "queued" | "refused" | "admitted" = "new";
  /** Known once the request is admitted. */
  standing: Standing = "user";
  isRecorded = false;
  /** Whether it was counted as traffic when its client left. */
  hasLeft = false;
  turnMs = 0;
  logIndex = 0;
  confirmMs = 0;
  /** How long a throttle has delayed it; undefined if none has judged it. */
  throttledMs: number | undefined;
  /** Set on a member with a secret. */
  call: Call | undefined;
  /** What its protocol tells `caucus top`: the first key that it names, and the sizes of its messages. */
  key: Uint8Array | string | undefined;
  receivedBytes = 0;
  sentBytes = 0;
  /** Over HTTP/1: the bytes that its connection had written when it was admitted. */
  writtenBefore: number | undefined;
  readonly #lifetime: Lifetime;

  constructor(connection: Socket, lifetime: Lifetime) {
    this.connection = connection;
    this.client = clientNetwork(connection.remoteAddress);
    this.#lifetime = lifetime;
  }

  get isOpen(): boolean {
    return this.#lifetime.isOpen;
  }

  /** Its user once that is proved, and else its address. All anonymous clients would be one user. */
  get caller(): string {
    const { client, connection } = this;
    const call = this.standing === "user" ? this.call : undefined;
    const known =
      (call && rightsOf(call.caller).permissions?.user) ?? addressCallers.get(connection);
    if (known !== undefined) return known;
    const name = addressCaller(client);
    addressCallers.set(connection, name);
    return name;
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
