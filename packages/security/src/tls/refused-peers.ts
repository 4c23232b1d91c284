import type { Logger } from "@caucus/base";
import { REFUSAL_REASONS, type TlsRefusal } from "./tls-identity.ts";

/** A peer that is refused again for the same reason is logged once in this time, in ms. */
const REPEAT_MS = 60_000;

/** Limit on the log lines in that time, for callers and for callees each. */
const LINES_MAX = 16;

/** Peers are called at least every few seconds, so an older refusal is no longer true, in ms. */
const WARNING_MS = 10_000;

interface Noted {
  readonly text: string;
  readonly loggedMs: number;
  lastMs: number;
}

/** Counts and logs the nodes that could not prove to be members. */
export class RefusedPeers {
  readonly counts: Map<TlsRefusal["reason"], number> = new Map(
    REFUSAL_REASONS.map((reason) => [reason, 0]),
  );
  readonly #logger: Logger;
  readonly #recent = { caller: new Map<string, Noted>(), callee: new Map<string, Noted>() };

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  note(end: "caller" | "callee", address: string, { message, reason }: TlsRefusal): void {
    this.counts.set(reason, (this.counts.get(reason) ?? 0) + 1);
    const nowMs = performance.now();
    const recent = this.#recent[end];
    for (const [id, { loggedMs }] of recent) if (nowMs - loggedMs > REPEAT_MS) recent.delete(id);
    const id = `${reason} ${address}`;
    const known = recent.get(id);
    if (known !== undefined) known.lastMs = nowMs;
    else if (recent.size < LINES_MAX) {
      const text = `${end === "caller" ? "a call from" : "the node at"} ${address} is refused: ${message}`;
      recent.set(id, { text, loggedMs: nowMs, lastMs: nowMs });
      // Only a holder of the secret can call in another member's name.
      this.#logger[end === "caller" && reason === "key" ? "error" : "warn"](text, { reason });
    }
  }

  /** Only about nodes that this one has called, so that no stranger can raise a warning. */
  warnings(): readonly string[] {
    const sinceMs = performance.now() - WARNING_MS;
    return [...this.#recent.callee.values()]
      .filter(({ lastMs }) => lastMs > sinceMs)
      .map(({ text }) => text);
  }
}
