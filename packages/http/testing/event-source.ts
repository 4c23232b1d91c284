import { get, type IncomingMessage } from "node:http";
import { eventually } from "@caucus/base/testing";
import { type SentEvent, SentEventReader } from "./sent-events.ts";

/** Reads a stream of Server-Sent Events as it comes, like a browser, but never comes back. */
export class EventSource {
  readonly events: SentEvent[] = [];
  readonly response: IncomingMessage;
  /** What a browser would send as `Last-Event-ID`. */
  lastId: string | undefined;
  hasEnded = false;
  readonly #reader = new SentEventReader();

  private constructor(response: IncomingMessage) {
    this.response = response;
    response.setEncoding("utf8");
    response.on("data", (text: string) => this.#read(text));
    response.on("close", () => {
      this.hasEnded = true;
    });
    response.on("error", () => {});
  }

  static open(url: string, headers: Record<string, string> = {}): Promise<EventSource> {
    return new Promise((resolve, reject) => {
      get(url, { headers, agent: false }, (response) => resolve(new EventSource(response))).on(
        "error",
        reject,
      );
    });
  }

  /** Waits for this many messages without a name, and returns their data. */
  async revisions(count: number): Promise<readonly Record<string, unknown>[]> {
    const unnamed = (): readonly SentEvent[] => this.events.filter(({ name }) => name === "");
    await eventually(`${count} messages`, async () => unnamed().length >= count);
    return unnamed().map(({ data }) => data);
  }

  async named(name: string): Promise<SentEvent> {
    const find = (): SentEvent | undefined => this.events.find((event) => event.name === name);
    await eventually(`a message called ${name}`, async () => find() !== undefined);
    return find() as SentEvent;
  }

  close(): void {
    this.response.destroy();
  }

  #read(text: string): void {
    const events = this.#reader.read(text);
    this.events.push(...events);
    this.lastId = events.findLast(({ id }) => id !== undefined)?.id ?? this.lastId;
  }
}
