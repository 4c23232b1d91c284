/** Writes keys as `consul kv export` does, for `consul kv import`. */
import { terminalText } from "@caucus/base/internal";
import type { ListEntry } from "@caucus/client";

/** The default of Consul's `kv_max_value_size`. */
const VALUE_BYTES_MAX: number = 512 * 1_024;
/** Consul takes a key from the path of a URL, which it cleans. At such a key, its import stops. */
const UNCLEAN = /^\/|\/\/|(^|\/)\.\.?(\/|$)|\p{Cc}/u;
const NAMED_MAX = 20;

export class ConsulEntries {
  readonly counts = { written: 0, leftOut: 0, large: 0 };
  readonly #leftOut: string[] = [];

  /** The text of the next element. Empty for a key that Consul can't have. */
  textOf({ encoding, flags = "0", key, keyEncoding, value }: ListEntry): string {
    if (keyEncoding === "base64" || UNCLEAN.test(key)) {
      if (this.counts.leftOut++ < NAMED_MAX) this.#leftOut.push(JSON.stringify(key));
      return "";
    }
    const bytes = Buffer.from(value, encoding === "base64" ? "base64" : "utf-8");
    if (bytes.length > VALUE_BYTES_MAX) this.counts.large++;
    const fields = `"key":${terminalText(JSON.stringify(key))},"flags":${flags},"value":"${bytes.toString("base64")}"`;
    return `${this.counts.written++ === 0 ? "[" : ","}\n{${fields}}`;
  }

  /** Until this is written, no program takes the file for a whole one. */
  get end(): string {
    return this.counts.written === 0 ? "[]\n" : "\n]\n";
  }

  get warnings(): readonly string[] {
    const { large, leftOut } = this.counts;
    return [
      leftOut > 0 &&
        `keys that Consul can't hold are LEFT OUT (${leftOut}), such as ${this.#leftOut.join(", ")}. Its keys are UTF-8 without control characters, and no part of their path is empty, "." or ".."`,
      large > 0 &&
        `consul kv import stops at values above 512 KiB (${large}), unless you raise kv_max_value_size first`,
    ].filter((warning) => warning !== false);
  }
}
