/**
 * What a build offers to programs. Exports, commands, routes and metrics all take this form, so that
 * one comparison serves them all.
 */

/** The word of a place that may be left out. */
export const ABSENT = "undefined";

/** Where a value stands: an export, a field, an argument, an option. */
export interface Place {
  /** What it can be besides a shape: `string`, `"put"`; `>=1` and `<=9` bound a number or a length. */
  readonly words: Set<string>;
  readonly shapes: Shape[];
}

/**
 * An object, a function, an array, a command or a route. `.name` is a field, `[]` an element and `()` a
 * result. Anything else in parentheses, such as `(0)` or `(query)`, flows the other way: to the callee.
 */
export interface Shape {
  readonly name: string | undefined;
  readonly members: Map<string, Place>;
}

export type Offer = Map<string, Place>;

export function placeOf(words: Iterable<string> = [], ...shapes: Shape[]): Place {
  return { words: new Set(words), shapes };
}

export function shapeOf(members: Iterable<readonly [string, Place]> = [], name?: string): Shape {
  return { name, members: new Map(members) };
}

/** The words that say which numbers or lengths are allowed. */
export function boundsOf(min: number | undefined, max: number | undefined): string[] {
  return [...(min === undefined ? [] : [`>=${min}`]), ...(max === undefined ? [] : [`<=${max}`])];
}
