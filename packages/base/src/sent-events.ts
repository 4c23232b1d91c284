/** One message of a stream of Server-Sent Events whose data is JSON. */
export interface SentEvent {
  readonly id: string | undefined;
  /** Empty for messages without a name. */
  readonly name: string;
  readonly data: Record<string, unknown>;
}

/** Cuts a stream of Server-Sent Events into its messages. Comments are left out. */
export class SentEventReader {
  /** The begin of a message whose end has not come. */
  #rest = "";

  /** Returns the messages that `text` completes. */
  read(text: string): readonly SentEvent[] {
    const blocks = (this.#rest + text).split("\n\n");
    this.#rest = blocks.pop() ?? "";
    return blocks.flatMap((block) => {
      const fields = new Map(
        block.split("\n").map((line) => {
          const end = line.indexOf(": ");
          return [line.slice(0, end), line.slice(end + 2)] as const;
        }),
      );
      const data = fields.get("data");
      if (data === undefined) return [];
      return [{ id: fields.get("id"), name: fields.get("event") ?? "", data: JSON.parse(data) }];
    });
  }
}
