import { createParser } from "eventsource-parser";

/** One message of a stream of Server-Sent Events whose data is JSON. */
export interface SentEvent {
  /** Empty for messages without a name. */
  readonly name: string;
  readonly data: Record<string, unknown>;
}

/** The result takes each piece of a stream's text, and returns the messages that it completes. */
export function sentEventReader(): (text: string) => readonly SentEvent[] {
  const events: SentEvent[] = [];
  const { feed } = createParser({
    onEvent: ({ data, event = "" }) => events.push({ name: event, data: JSON.parse(data) }),
  });
  return (text) => {
    feed(text);
    return events.splice(0);
  };
}
