/** Reads an object as Consul does: names ignore case and underscores, and null is like nothing. */
import type { Pairs } from "@caucus/kv";
import { invalid, nameType, quote } from "@caucus/server/http";
import { durationMs } from "../calls/duration.ts";

/** Is told the names of the fields that have no effect. */
interface FieldListener {
  /** Consul knows the field, and it is not empty. */
  ignored?(name: string): void;
  /** Consul does not know the field. Without this function, such a field is refused. */
  unknown?(name: string): void;
}

export class Fields {
  readonly #place: string;
  /** Those that nobody has taken yet. */
  readonly #left = new Map<string, readonly [name: string, value: unknown]>();

  readonly #listener: FieldListener | undefined;

  /** `place` names the object in messages. */
  constructor(place: string, given: unknown, listener?: FieldListener) {
    this.#place = place;
    this.#listener = listener;
    for (const [name, value] of entriesOf(place, given)) this.#left.set(keyOf(name), [name, value]);
  }

  /** Whether all that is left asks for nothing. */
  get isEmpty(): boolean {
    return [...this.#left.values()].every(([, value]) => isEmpty(value));
  }

  /** True also for null. */
  has(name: string): boolean {
    return this.#left.has(keyOf(name));
  }

  /** Empty if it is missing, like the other kinds. */
  text(name: string): string {
    return textOf(name, this.take(name) ?? "");
  }

  texts(name: string): string[] {
    return textsOf(name, this.take(name));
  }

  number(name: string): number {
    const value = this.take(name) ?? 0;
    return typeof value === "number" ? value : wrongType(name, "a number", value);
  }

  boolean(name: string): boolean {
    const value = this.take(name) ?? false;
    return typeof value === "boolean" ? value : wrongType(name, "true or false", value);
  }

  durationMs(name: string): number {
    return durationMs(name, this.take(name) ?? 0);
  }

  /** The keys of a map keep their spelling. They are sorted, so that their order is no change. */
  entries(name: string): (readonly [string, unknown])[] {
    return entriesOf(name, this.take(name) ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  }

  pairs(name: string): Pairs {
    return this.entries(name).map(([key, value]) => [
      key,
      textOf(`a value in ${name}`, value ?? ""),
    ]);
  }

  object(name: string): Fields | undefined {
    const value = this.take(name);
    return value === undefined ? undefined : new Fields(name, value, this.#listener);
  }

  objects(name: string): Fields[] {
    return listOf(name, this.take(name)).map(
      (each) => new Fields(`an element of ${name}`, each ?? {}, this.#listener),
    );
  }

  take(name: string): unknown {
    const [, value] = this.#left.get(keyOf(name)) ?? [];
    this.#left.delete(keyOf(name));
    return value ?? undefined;
  }

  /** Clients send such fields even if they are empty. `names` are separated by spaces. */
  refuse(names: string, why: string): void {
    const given = names.split(" ").filter((name) => !isEmpty(this.take(name)));
    if (given.length > 0) throw invalid(`${given[0]} must be empty: ${why}`);
  }

  /** For fields that have no effect. `names` are separated by spaces. */
  passOver(names: string): void {
    for (const name of names.split(" ")) {
      const [spelled = name] = this.#left.get(keyOf(name)) ?? [];
      if (!isEmpty(this.take(name))) this.#listener?.ignored?.(spelled);
    }
  }

  /** Refuses what nobody has taken. */
  finish(): void {
    for (const [name] of this.#left.values()) {
      if (this.#listener?.unknown === undefined)
        throw invalid(`${this.#place} has the unknown field ${quote(name)}`);
      this.#listener.unknown(name);
    }
  }
}

/** The same for all spellings of the name of a field. */
export function keyOf(name: string): string {
  return name.toLowerCase().replaceAll("_", "");
}

/** How deep a body can be is limited where it is received. */
function isEmpty(value: unknown): boolean {
  if (typeof value === "object" && value !== null) return Object.values(value).every(isEmpty);
  return !value || value === "0s";
}

function entriesOf(name: string, value: unknown): [string, unknown][] {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  return isObject ? Object.entries(value) : wrongType(name, "an object", value);
}

function listOf(name: string, value: unknown): readonly unknown[] {
  return Array.isArray(value ?? [])
    ? ((value ?? []) as unknown[])
    : wrongType(name, "an array", value);
}

export function textsOf(name: string, value: unknown): string[] {
  return listOf(name, value).map((each) => textOf(`an element of ${name}`, each ?? ""));
}

function textOf(name: string, value: unknown): string {
  return typeof value === "string" ? value : wrongType(name, "a string", value);
}

function wrongType(name: string, wanted: string, value: unknown): never {
  throw invalid(`${name} must be ${wanted}, not ${nameType(value)}`);
}
