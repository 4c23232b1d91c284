import { createParser } from "eventsource-parser";

export interface SentEvent {
  readonly id: string | undefined;
  /** Empty for messages without a name. */
  readonly name: string;
  readonly data: Record<string, unknown>;
}

/** Cuts a stream of Server-Sent Events into its messages, whose data is JSON. */
export class SentEventReader {
  readonly #events: SentEvent[] = [];
  readonly #parser = createParser({
    onEvent: ({ data, event: name = "", id }) =>
      this.#events.push({ id, name, data: JSON.parse(data) }),
  });

  /** Returns the messages that `text` completes. */
  read(text: string): readonly SentEvent[] {
    this.#parser.feed(text);
    return this.#events.splice(0);
  }
}
