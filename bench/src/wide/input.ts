/** The sizes of a feature's work, and their draw from a seed. */
import { createHash } from "node:crypto";

const UNITS = {
  clients: "clients",
  calls: "calls",
  rounds: "rounds",
  keys: "keys",
  bytes: "bytes",
  page: "in a page",
  batch: "in a batch",
  readPercent: "% reads",
  watches: "watches",
  services: "services",
  instances: "instances",
} as const;
type Size = keyof typeof UNITS;

export type Input = Readonly<Record<Size, number>>;

const SCALED: readonly Size[] = ["calls", "rounds", "keys", "watches", "services", "instances"];
/** A size is drawn from up to this factor below or above its typical value. */
const SPREAD = 1.4;
const COMMAND_CALLS_MAX = 2;

/** A sequence that depends only on its name, so that no row changes the draw of another. */
export class Draw {
  readonly #name: string;
  #drawn = 0;

  constructor(name: string) {
    this.#name = name;
  }

  bytes(outputLength: number): Buffer {
    return createHash("shake128", { outputLength })
      .update(`${this.#name} ${this.#drawn++}`)
      .digest();
  }

  /** Each is at least 0, and below 1. */
  fractions(length: number): number[] {
    const bytes = this.bytes(4 * length);
    return Array.from({ length }, (_, at) => bytes.readUInt32BE(4 * at) / 2 ** 32);
  }
}

/** Without a `draw`, the sizes are pinned, and only scaled. */
export function drawInput(typical: Partial<Input>, scale: number, draw?: Draw): Partial<Input> {
  const sizes = (Object.entries(typical) as [Size, number][]).map(([size, value]) => {
    const [fraction = 0.5] = draw?.fractions(1) ?? [];
    const drawn = value * SPREAD ** (2 * fraction - 1) * (SCALED.includes(size) ? scale : 1);
    return [size, Math.max(1, Math.round(drawn))];
  });
  return Object.fromEntries(sizes);
}

/** Each call of a command starts a process, so it gets few of them, on the same data. */
export function forCommands(input: Partial<Input>): Partial<Input> {
  const { calls, clients, keys = 1, page, rounds, batch } = input;
  return {
    ...input,
    ...(clients && { clients: Math.min(clients, COMMAND_CALLS_MAX) }),
    ...(calls && { calls: Math.min(calls, COMMAND_CALLS_MAX) }),
    ...(rounds && { rounds: 1 }),
    // Outside transactions, a command reads all pages in one call.
    ...(page && !batch && { page: keys }),
  };
}

/** A size that the feature does not name is 1. */
export function completed(input: Partial<Input>): Input {
  const ones = Object.fromEntries(Object.keys(UNITS).map((size) => [size, 1])) as Input;
  return { ...ones, ...input };
}

export function textOf(input: Partial<Input>): string {
  return (Object.entries(input) as [Size, number][])
    .map(
      ([size, value]) =>
        `${value} ${value === 1 ? UNITS[size].replace(/(?<=ch)es$|s$/, "") : UNITS[size]}`,
    )
    .join(", ");
}
