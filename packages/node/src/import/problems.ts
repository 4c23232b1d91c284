import { CaucusError, printable } from "@caucus/base";

/** The operator must mend each, so all are listed. This only bounds the memory. */
const SHOWN_MAX = 10_000;
const KEY_BYTES_SHOWN_MAX = 200;

/** What a source has that Caucus does not allow. */
export class Problems {
  readonly #shown: string[] = [];
  #count = 0;

  add(problem: string | undefined, subject: () => string): void {
    if (problem !== undefined && ++this.#count <= SHOWN_MAX)
      this.#shown.push(`${subject()}: ${problem}`);
  }

  throwIfAny(): void {
    if (this.#count === 0) return;
    const more = this.#count - this.#shown.length;
    const lines = more === 0 ? this.#shown : [...this.#shown, `and ${more} more`];
    throw new CaucusError(
      "invalid_argument",
      `the source has more than Caucus allows:\n  ${lines.join("\n  ")}`,
    );
  }
}

export function keyName(key: Uint8Array): string {
  const shown = Buffer.from(key.subarray(0, KEY_BYTES_SHOWN_MAX)).toString();
  return `the key ${printable(JSON.stringify(shown))}${key.length > KEY_BYTES_SHOWN_MAX ? "…" : ""}`;
}
