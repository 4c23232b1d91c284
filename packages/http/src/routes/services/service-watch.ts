/**
 * One client's watch of services. It remembers only which names have changed, and reads their state when
 * the client can take it. So a slow client gets fewer messages, and costs the memory of one piece.
 */
import type { ServerResponse } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { type CatalogChange, MEMBERS } from "@caucus/registry";
import { type Reservation, SMALL_MESSAGE_BYTES } from "@caucus/server";
import { textOfEnd } from "../watch/watch-text.ts";
import { type Reading, withList } from "./reading.ts";
import { instanceBody, serviceBody } from "./service-bodies.ts";

/** If more services change before the client is told, it is told all anew. */
const CHANGED_MAX = 1_024;
const PIECE_LENGTH: number = 32 * 1_024;
/** The pause after a round of messages, in which changes gather. */
const GATHER_MS = 50;
const JUDGE_EVERY_MS = 500;
const MARK_EVERY_MS = 9_000;

export interface WatchedServices {
  /** In lower case. Empty: all that the client may discover. */
  readonly names: readonly string[];
  readonly instances: "none" | "all" | "available";
  readonly isCompact: boolean;
}

export class ServiceWatch {
  readonly #reading: Reading;
  readonly #wanted: WatchedServices;
  readonly #response: ServerResponse;
  readonly #reservation: Reservation;
  /** Undefined: anything may have changed. */
  #changed: Set<string> | undefined;
  #markedMs = 0;
  #isEnded = false;
  #wake: () => void = () => {};

  constructor(
    reading: Reading,
    wanted: WatchedServices,
    response: ServerResponse,
    reservation: Reservation,
  ) {
    this.#reading = reading;
    this.#wanted = wanted;
    this.#response = response;
    this.#reservation = reservation;
  }

  /** Ends the stream if it fails. */
  start(): void {
    const fail = (thrown: unknown): void => this.end(CaucusError.from(thrown));
    this.#keepTelling().catch(fail);
    this.#keepJudging().catch(fail);
  }

  notice({ isReload, services }: CatalogChange): void {
    const { names } = this.#wanted;
    const isOwn = (name: string): boolean => services.has(name);
    const concerned = names.length === 0 ? services : new Set(names.filter(isOwn));
    if (isReload || (this.#changed?.size ?? 0) + concerned.size > CHANGED_MAX)
      this.#changed = undefined;
    if (this.#changed !== undefined) for (const name of concerned) this.#changed.add(name);
    if (isReload || concerned.size > 0) this.#wake();
  }

  /** Without an error, the client comes back or goes elsewhere. */
  end(error?: CaucusError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#wake();
    const { socket, writableNeedDrain: isStalled } = this.#response;
    this.#response.end(error && textOfEnd({ kind: "failed", error }).event);
    if (isStalled) socket?.destroy();
  }

  async #keepJudging(): Promise<void> {
    const { user } = this.#reading;
    for (let known = await user.discoverable?.(); !this.#isEnded; ) {
      await sleep(JUDGE_EVERY_MS, undefined, { ref: false });
      if (this.#isEnded) return;
      await this.#reading.judge();
      const now = await user.discoverable?.();
      if (now !== known) this.#changed = undefined;
      known = now;
      this.#wake();
    }
  }

  async #keepTelling(): Promise<void> {
    while (!this.#isEnded) {
      if (this.#changed?.size === 0 && performance.now() < this.#markedMs + MARK_EVERY_MS) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      const steps = this.#round();
      for (let isOver = false; !isOver && !this.#isEnded; ) {
        await this.#reading.judge();
        const { isDone, texts } = await this.#reading.turn(
          steps,
          Number.POSITIVE_INFINITY,
          PIECE_LENGTH,
        );
        if (texts.length > 0) await this.#send(Buffer.from(texts.join("")));
        isOver = isDone;
      }
      await sleep(GATHER_MS, undefined, { ref: false });
    }
  }

  *#round(): Generator<string | undefined, void> {
    const [changed, { names }, { registry }] = [this.#changed, this.#wanted, this.#reading];
    const isCutOff = registry.isCutOff;
    this.#changed = new Set();
    let isDue = changed === undefined || performance.now() >= this.#markedMs + MARK_EVERY_MS;
    if (changed === undefined) yield "event: reset\ndata: {}\n\n";
    for (const name of changed ?? (names.length > 0 ? names : registry.catalog().serviceNames())) {
      yield undefined;
      // Not even a mark may tell that a service has changed which the client must not know of.
      if (!this.#reading.sees(name)) continue;
      // V28: what a watch of all services has never been told of need not be called gone.
      const isUntold = names.length === 0 && (changed === undefined || name === MEMBERS);
      if (isUntold && this.#reading.view(name).entries.length === 0) continue;
      isDue = true;
      yield* this.#messages(name);
    }
    if (!isDue) return;
    this.#markedMs = performance.now();
    yield `event: mark\ndata: {"cut_off":${isCutOff}}\n\n`;
  }

  *#messages(name: string): Generator<string | undefined, void> {
    const { instances, isCompact } = this.#wanted;
    const head = serviceBody(this.#reading.view(name));
    if (instances === "none") {
      yield `data: ${JSON.stringify({ ...head, more: false })}\n\n`;
      return;
    }
    let [items, length] = [[] as string[], 0];
    const message = (more: boolean): string =>
      `data: ${withList({ ...head, more }, "instances", items)}\n\n`;
    for (const entry of this.#reading.entries(name, instances === "available")) {
      if (length >= PIECE_LENGTH) {
        yield message(true);
        if (!this.#reading.sees(name)) return;
        [items, length] = [[], 0];
      }
      const text = JSON.stringify(instanceBody(entry, isCompact));
      items.push(text);
      length += text.length;
    }
    yield message(false);
  }

  /** Resolves when the connection has taken the bytes. */
  async #send(bytes: Buffer): Promise<void> {
    if (this.#isEnded) return;
    if (bytes.length > SMALL_MESSAGE_BYTES) {
      await this.#reservation.hold(bytes.length);
      this.#reservation.send(bytes.length);
    }
    if (!this.#isEnded) await new Promise((taken) => this.#response.write(bytes, taken));
    this.#reservation.giveBack();
  }
}
