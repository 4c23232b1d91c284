import type { KeyWatch, SinkState, WatchEnd, WatchMessage, WatchSink } from "@caucus/node";
import { SMALL_BYTES } from "../watch/event-room.ts";
import { nameOfEnd, textOfEnd, textOfMessage } from "../watch/watch-text.ts";
import type { LargeMessages } from "./large-messages.ts";
import type { Outbox } from "./outbox.ts";

export interface SocketWatchParts {
  readonly id: string;
  /** This and `large` are shared by the watches of the socket. */
  readonly outbox: Outbox;
  readonly large: LargeMessages;
  /** Called when the watch has ended by itself. */
  readonly ended: () => void;
}

/** One of the watches on a WebSocket. */
export class SocketWatch implements WatchSink {
  readonly #parts: SocketWatchParts;
  #watch: KeyWatch | undefined;

  constructor(parts: SocketWatchParts) {
    this.#parts = parts;
  }

  /** Call this in the same turn in which the watch was opened. */
  begin(watch: KeyWatch): void {
    this.#watch = watch;
    // The first mark tells the client that it is up to date.
    watch.mark();
  }

  tell(message: WatchMessage): SinkState {
    const { large, outbox } = this.#parts;
    const { data } = textOfMessage(message);
    const { length } = data;
    if (length > SMALL_BYTES) {
      if (!large.begin(this, length)) return "declined";
      this.#send(message.kind, data, () => {
        large.end(length);
        this.resume();
      });
      return "full";
    }
    large.leave(this);
    const { isBusy } = outbox;
    this.#send(message.kind, data, isBusy ? () => this.resume() : undefined);
    return isBusy ? "full" : "ready";
  }

  end(reason: WatchEnd): void {
    this.#send(nameOfEnd(reason), textOfEnd(reason).data);
    this.#parts.large.leave(this);
    this.#parts.ended();
  }

  mark(): void {
    this.#watch?.mark();
  }

  resume(): void {
    this.#watch?.resume();
  }

  close(): void {
    this.#watch?.close();
    this.#parts.large.leave(this);
  }

  #send(kind: string, data: Buffer, taken: () => void = () => {}): void {
    const { id, outbox } = this.#parts;
    outbox.tell({ kind, id }, data, taken);
  }
}
