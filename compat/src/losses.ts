/**
 * Lists what a program that was written against a release would miss today: a name or an alternative
 * that is gone, a narrower range, a value that may now be absent, and one that it must now supply.
 * Shapes are compared by what they hold, so their names may change.
 */
import { ABSENT, type Offer, type Place, type Shape } from "./offer.ts";

/** Marks the instances of classes, which programs pass on but don't write. */
export const INSTANCE = "#instance";

const EMPTY: readonly string[] = [ABSENT, "null"];
/** Words that stand for any value. */
const ANY: readonly string[] = ["unknown", "generic", "any"];
/** How far shapes are looked into, to tell the members of a union apart. */
const LIKENESS_DEPTH = 4;

/** Whether Caucus takes a value from the program, or gives it one. */
type Direction = "taken" | "given";

interface Comparison {
  readonly path: string;
  readonly before: Place;
  readonly now: Place;
  readonly direction: Direction;
}

export function lossesOf(released: Offer, present: Offer): string[] {
  const losses = new Set<string>();
  const compared = new Map<Shape, Set<Shape>[]>();
  // Breadth first, so that each loss is reported under its shortest path.
  const queue: Comparison[] = [];
  const compareMembers = (path: string, before: Offer, now: Offer, direction: Direction): void => {
    for (const [name, place] of before) {
      const found = now.get(name);
      const inner = flow(name, direction);
      if (found !== undefined) {
        queue.push({ path: path + name, before: place, now: found, direction: inner });
      } else if (name !== INSTANCE) losses.add(`${path}${name} is gone`);
    }
    for (const [name, { words }] of now) {
      const isNeeded = flow(name, direction) === "taken" && !words.has(ABSENT);
      if (isNeeded && !before.has(name) && name !== ".*") losses.add(`${path}${name} is required`);
    }
  };
  compareMembers("", released, present, "given");
  for (const { path, before, now, direction } of queue) {
    for (const change of changesOf(before, now, direction)) losses.add(`${path} ${change}`);
    for (const shape of before.shapes) {
      const tag = tagOf(shape);
      const heir = heirOf(shape, now.shapes);
      if (heir === undefined) {
        if (!isAny(now)) losses.add(`${path} has lost ${shape.name ?? (tag || "an object")}`);
        continue;
      }
      const where = before.shapes.length > 1 && tag !== "" ? `${path}<${tag}>` : path;
      const own = shape.name !== undefined && shape.name === heir.name ? shape.name : where;
      const inner = heir.members.has(INSTANCE) ? "given" : direction;
      const seen = compared.get(shape) ?? [new Set(), new Set()];
      compared.set(shape, seen);
      const heirs = seen[inner === "given" ? 0 : 1] as Set<Shape>;
      if (!heirs.has(heir)) compareMembers(own, shape.members, heir.members, inner);
      heirs.add(heir);
    }
  }
  return [...losses].sort();
}

function flow(member: string, direction: Direction): Direction {
  if (!/^\(.+\)$/.test(member)) return direction;
  return direction === "given" ? "taken" : "given";
}

/** `"put"` for a shape whose `kind` is "put"; empty if nothing tells it from others. */
function tagOf({ members }: Shape): string {
  const tags = [".kind", ".type", ".op"].map((name) => [...(members.get(name)?.words ?? [])]);
  return tags.find((words) => words.length === 1 && words[0]?.startsWith('"'))?.[0] ?? "";
}

/** Of the shapes that can have its tag, the one that lacks least of it. */
function heirOf(shape: Shape, candidates: readonly Shape[], depth = 0): Shape | undefined {
  const tag = tagOf(shape);
  const fitting = candidates.filter((other) => tag === "" || [tag, ""].includes(tagOf(other)));
  if (fitting.length < 2) return fitting[0];
  const lacks = fitting.map((other) => lackOf(shape, other, depth) + other.members.size / 1_000);
  return fitting[lacks.indexOf(Math.min(...lacks))];
}

function lackOf(shape: Shape, other: Shape | undefined, depth: number): number {
  if (other === undefined) return 1;
  if (depth === LIKENESS_DEPTH) return 0;
  let lack = 0;
  for (const [name, { shapes, words }] of shape.members) {
    const found = other.members.get(name);
    if (found === undefined || [...words].some((word) => !covers(found, word))) lack += 1;
    for (const inner of shapes) {
      lack += lackOf(inner, heirOf(inner, found?.shapes ?? [], depth + 1), depth + 1);
    }
  }
  return lack;
}

function changesOf(before: Place, now: Place, direction: Direction): string[] {
  const lost = [...before.words].filter((word) => !/^[<>]=/.test(word) && !covers(now, word));
  if (direction === "given") {
    const empty = EMPTY.filter((word) => now.words.has(word) && !covers(before, word));
    return [
      ...lost.filter((word) => !EMPTY.includes(word)).map((word) => `has lost ${word}`),
      ...empty.map((word) => `may be ${word}`),
    ];
  }
  const changes = lost.map((word) => (word === ABSENT ? "is required" : `has lost ${word}`));
  const [[leastBefore, mostBefore], [least, most]] = [rangeOf(before), rangeOf(now)];
  if (least > leastBefore) changes.push(`must be at least ${least}`);
  if (most < mostBefore) changes.push(`must be at most ${most}`);
  return changes;
}

function isAny({ words }: Place): boolean {
  return ANY.some((word) => words.has(word));
}

function covers(place: Place, word: string): boolean {
  if (place.words.has(word) || isAny(place)) return true;
  if (word.startsWith('"')) return place.words.has("string");
  return /^(-?\d|integer$)/.test(word) && place.words.has("number");
}

function rangeOf({ words }: Place): readonly [number, number] {
  const bounds = (sign: string): number[] =>
    [...words].filter((word) => word.startsWith(sign)).map((word) => Number(word.slice(2)));
  const [lower, upper] = [bounds(">="), bounds("<=")];
  return [
    lower.length === 0 ? -Infinity : Math.min(...lower),
    upper.length === 0 ? Infinity : Math.max(...upper),
  ];
}
