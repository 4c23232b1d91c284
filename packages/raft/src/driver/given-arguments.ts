/** N210: what the driver checks and copies, so that an application's mistake can't reach the log. */
import { CaucusError } from "@caucus/base";
import type { Entry } from "../core/entry.ts";
import type { Message } from "../core/message.ts";

/** A wrong callback would otherwise throw within a later turn, which stops the member. */
export function checkCallback(done: unknown): void {
  if (typeof done !== "function") refuse("done", done, "a function");
}

export function checkRequest(deadlineMs: number, done: unknown): void {
  if (typeof deadlineMs !== "number" || Number.isNaN(deadlineMs))
    refuse("deadlineMs", deadlineMs, "a number, such as performance.now() + 5000");
  checkCallback(done);
}

export function checkIndex(name: string, index: number): void {
  if (Math.floor(index) !== index) refuse(name, index, "an integer");
}

export function copyEntry({ data, index, kind, term }: Entry): Entry {
  return { index, term, kind, data: new Uint8Array(data) };
}

/** Decoded entries are views of a buffer, which the transport may fill again. */
export function copyMessage(message: Message): Message {
  return "entries" in message ? { ...message, entries: message.entries.map(copyEntry) } : message;
}

function refuse(name: string, value: unknown, allowed: string): never {
  const shown = typeof value === "number" ? value : `of type ${typeof value}`;
  throw new CaucusError("invalid_argument", `${name} must be ${allowed}, not ${shown}`);
}
